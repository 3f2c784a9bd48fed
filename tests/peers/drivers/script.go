// SPDX-License-Identifier: Apache-2.0
// Runs a script with a pool of pgx. README.md describes the lines of a script.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A pool, or one of its connections.
type database interface {
	Exec(context.Context, string, ...any) (pgconn.CommandTag, error)
	QueryRow(context.Context, string, ...any) pgx.Row
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	script, err := os.ReadFile(os.Args[1])
	check(err)
	pool, err := pgxpool.New(ctx, "")
	check(err)

	var target database = pool
	var n int
	for line := range strings.Lines(string(script)) {
		line = strings.ReplaceAll(strings.TrimSpace(line), ":n", fmt.Sprint(n))
		if strings.HasPrefix(line, "BEGIN") {
			target, err = pool.Acquire(ctx)
			check(err)
		}
		if command, found := strings.CutPrefix(line, `\!`); found {
			err = exec.Command("sh", "-c", command).Run()
		} else if query, found := strings.CutSuffix(line, `\gset`); found {
			err = target.QueryRow(ctx, query).Scan(&n)
		} else if strings.Contains(line, "$1") {
			_, err = target.Exec(ctx, line, os.Getenv("LOCK_KEY"),
				os.Getenv("LOCK_TOKEN"), os.Getenv("LOCK_SESSION"))
		} else {
			_, err = target.Exec(ctx, line)
		}
		check(err)
		if strings.HasPrefix(line, "COMMIT") {
			target.(*pgxpool.Conn).Release()
			target = pool
		}
	}
}
