// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// epochFiles are the host's and the user's file of epochs, which the tools use too (S13). A file
// that cannot be read or written is no error, because it must not keep a program from its lock.
type epochFiles struct {
	hostPath string
}

// read returns the entries of both files, which may be damaged.
func (f epochFiles) read() []string {
	entries := readEpochFile(f.hostPath)
	if folder := userFolder(); isPrivateFolder(folder) {
		entries = append(entries, readEpochFile(filepath.Join(folder, "epochs"))...)
	}
	return entries
}

// write replaces the host's file, or else the user's. It does not wait for the disk.
func (f epochFiles) write(entries []string) {
	if writeEpochFile(f.hostPath, entries) == nil {
		return
	}
	folder := userFolder()
	_ = os.Mkdir(folder, 0o700)
	if isPrivateFolder(folder) {
		_ = writeEpochFile(filepath.Join(folder, "epochs"), entries)
	}
}

func userFolder() string {
	if named := os.Getenv("HOLDFAST_RULES"); named != "" {
		return named
	}
	if os.Geteuid() == 0 {
		return "/var/lib/holdfast-rules"
	}
	return fmt.Sprintf("/var/tmp/holdfast-rules-%d", os.Geteuid())
}

func isPrivateFolder(path string) bool {
	about, err := os.Lstat(path)
	return err == nil && about.IsDir() && isOursOrRoots(about) && about.Mode()&0o022 == 0
}

func readEpochFile(path string) []string {
	about, err := os.Lstat(path)
	if err != nil || !about.Mode().IsRegular() || about.Size() > savedBytesMax || !isOursOrRoots(about) {
		return nil
	}
	text, _ := os.ReadFile(path)
	return strings.Split(strings.TrimSuffix(string(text), "\n"), ",")
}

func writeEpochFile(path string, entries []string) error {
	file, err := os.CreateTemp(filepath.Dir(path), ".epochs")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, strings.Join(entries, ","))
	if err = errors.Join(err, file.Chmod(0o644), file.Close()); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		_ = os.Remove(file.Name())
	}
	return err
}
