// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Config says where the arbiters are. Fields that are empty get their defaults.
type Config struct {
	// File is the path of the YAML file with the addresses and the credentials. The default is
	// $HOLDFAST_CONFIG, or else /etc/holdfast/holdfast.yaml.
	File string
	// Store is "unix:PATH" or "https://HOST:PORT,...". The default is $HOLDFAST_STORE, or
	// else what the file says. The client follows changes of the servers only if this is the
	// store that the file names.
	Store string
	// Logger gets a warning for doubt, for a loss, and for each error after which the client goes
	// on by itself. The default is [slog.Default].
	Logger *slog.Logger
}

// configFile has the settings of holdfast.yaml that this client uses.
type configFile struct {
	path        string
	Store       addressList `yaml:"store"`
	StoreOrder  string      `yaml:"store_order"`
	Credentials string      `yaml:"credentials"`
	CA          string      `yaml:"ca"`
	Certificate string      `yaml:"certificate"`
	Key         string      `yaml:"key"`
	TokenFile   string      `yaml:"token_file"`
	ArbiterID   string      `yaml:"arbiter_id"`
	Proxy       string      `yaml:"proxy"`
}

// An addressList is a string of addresses separated by commas. In the file it may also be
// written as a YAML list.
type addressList string

func (l *addressList) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind != yaml.SequenceNode {
		return node.Decode((*string)(l))
	}
	var items []string
	err := node.Decode(&items)
	*l = addressList(strings.Join(items, ","))
	return err
}

func (c Config) path() string {
	return cmp.Or(c.File, os.Getenv("HOLDFAST_CONFIG"), "/etc/holdfast/holdfast.yaml")
}

// readConfigFile reads holdfast.yaml. It treats a missing file like an empty file.
func readConfigFile(path string) (configFile, error) {
	file := configFile{path: path}
	text, err := os.ReadFile(path)
	if err == nil {
		err = yaml.Unmarshal(text, &file)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return file, newError(ErrConfig, "cannot read %s: %v", path, err)
	}
	return file, nil
}

// parseStore returns the addresses of the arbiters: either a single "unix:PATH", or https URLs.
func (c Config) parseStore(store string) ([]string, error) {
	if strings.HasPrefix(store, "unix:") {
		if strings.Contains(store, ",") {
			return nil, newError(ErrConfig, "store %q: only https addresses can form a list; "+
				"name one socket, without a comma", store)
		}
		return []string{store}, nil
	}
	var urls []string
	for address := range strings.SplitSeq(store, ",") {
		address = strings.TrimSuffix(strings.TrimSpace(address), "/")
		if !strings.HasPrefix(address, "https://") {
			return nil, newError(ErrConfig, "this client needs an arbiter: name one as unix:PATH "+
				"or https://HOST:PORT, in HOLDFAST_STORE or %s", c.path())
		}
		urls = append(urls, address)
	}
	return urls, nil
}

// resolve interprets a relative path as starting in the folder of the configuration file.
func (f configFile) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(f.path), path)
}

// readPEM returns the PEM text of a setting, which is either that text or the path of a file
// that contains it.
func readPEM(setting string) ([]byte, error) {
	if setting == "" || strings.Contains(setting, "-----BEGIN") {
		return []byte(setting), nil
	}
	return os.ReadFile(setting)
}

func (f configFile) readCredentials() (ca, certificate, key []byte, err error) {
	if f.Credentials == "" {
		ca, caErr := readPEM(f.CA)
		certificate, certificateErr := readPEM(f.Certificate)
		key, keyErr := readPEM(f.Key)
		return ca, certificate, key, errors.Join(caErr, certificateErr, keyErr)
	}
	text, err := os.ReadFile(f.resolve(f.Credentials))
	if err != nil {
		return nil, nil, nil, err
	}
	own, rest := pem.Decode(text)
	if own == nil || !bytes.Contains(rest, []byte("-----BEGIN CERTIFICATE-----")) {
		return nil, nil, nil, fmt.Errorf("%s must have a certificate, its CA and its key", f.Credentials)
	}
	// rest contains the certificates of the CAs and the private key. It can be returned
	// both as ca and as key, because the parser for certificates skips keys, and the parser
	// for keys skips certificates.
	return rest, pem.EncodeToMemory(own), rest, nil
}

func (f configFile) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{}
	ca, certificate, key, err := f.readCredentials()
	if err == nil && len(certificate) > 0 {
		var pair tls.Certificate
		pair, err = tls.X509KeyPair(certificate, key)
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &pair, nil
		}
	}
	if err == nil && len(ca) > 0 {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(ca) {
			err = errors.New("there is no certificate of a CA")
		}
	}
	if err == nil && f.ArbiterID != "" {
		err = requireSPIFFEID(config, strings.Split(f.ArbiterID, ","))
	}
	if err != nil {
		return nil, newError(ErrConfig, "cannot use the credentials of %s: %v", f.path, err)
	}
	return config, nil
}

// requireSPIFFEID makes connections check the server's SPIFFE ID instead of its host name.
// Package tls can skip the host name only by also skipping the certificate chain, so the chain
// is verified here.
func requireSPIFFEID(config *tls.Config, ids []string) error {
	if config.RootCAs == nil {
		return errors.New("arbiter_id needs the setting ca")
	}
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, issuer := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(issuer)
		}
		if _, err := leaf.Verify(options); err != nil {
			return err
		}
		if len(leaf.URIs) != 1 || !slices.Contains(ids, leaf.URIs[0].String()) {
			return errors.New("the server does not have the SPIFFE ID in the setting arbiter_id")
		}
		return nil
	}
	return nil
}
