// SPDX-License-Identifier: Apache-2.0

// The adapter for the Go client; see ../../README.md.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"example.org/holdfast"
	_ "github.com/lib/pq"
)

type locker interface {
	Lock(context.Context, string, ...holdfast.Option) (*holdfast.Lock, error)
	TryLock(context.Context, string, ...holdfast.Option) (*holdfast.Lock, error)
}

var (
	forever = context.Background()
	locks   sync.Map // maps keys to *holdfast.Lock
	kinds   = map[error]string{
		nil:                      "ok",
		context.Canceled:         "cancelled",
		context.DeadlineExceeded: "busy",
		holdfast.ErrBusy:         "busy",
		holdfast.ErrConfig:       "config",
		holdfast.ErrDenied:       "denied",
		holdfast.ErrFrozen:       "frozen",
		holdfast.ErrInvalid:      "invalid",
		holdfast.ErrLost:         "lost",
		holdfast.ErrQuota:        "quota",
		holdfast.ErrStale:        "stale",
		holdfast.ErrUnavailable:  "unavailable",
	}
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func say(event, key string, err error) {
	word := "unknown"
	for kind, name := range kinds {
		if errors.Is(err, kind) {
			word = name
		}
	}
	fmt.Println(event, key, word, err)
}

func acquire(ctx context.Context, source locker, key string, wait time.Duration, options []holdfast.Option) {
	get := source.TryLock
	if wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, wait)
		defer cancel()
		get = source.Lock
	}
	lock, err := get(ctx, key, options...)
	if err != nil {
		say("refused", key, err)
		return
	}
	locks.Store(key, lock)
	fmt.Println("granted", key, lock.Token())
	go relaySignals(key, lock)
}

func relaySignals(key string, lock *holdfast.Lock) {
	for {
		select {
		case <-lock.Doubt():
		case <-lock.Context().Done():
		}
		if lock.Err() == nil {
			fmt.Println("doubt", key)
		}
		if err := lock.Ready(forever); err != nil {
			if errors.Is(err, holdfast.ErrLost) {
				fmt.Println("fence", key)
			}
			return
		}
		fmt.Println("sure", key)
	}
}

func obey(command, key string, db *sql.DB) {
	found, _ := locks.Load(key)
	lock := found.(*holdfast.Lock)
	switch command {
	case "ask":
		state := "held"
		if lock.Context().Err() != nil {
			state = "not-held"
		}
		fmt.Println("state", key, state, lock.Remaining().Milliseconds())
	case "release":
		say("released", key, lock.Unlock())
	case "claim":
		say("sql", key, lock.Claim(forever, db))
	case "write":
		say("sql", key, lock.Transact(forever, db, func(tx *sql.Tx) error {
			_, err := tx.Exec("INSERT INTO "+strings.Split(key, "/")[1]+" VALUES ($1)", lock.Token())
			return err
		}))
	}
}

func main() {
	client := must(holdfast.New(holdfast.Config{}))
	db := must(sql.Open("postgres", "sslmode=disable"))
	class, ttl := holdfast.WithClass(os.Args[1]), holdfast.WithTTL(must(time.ParseDuration(os.Args[2]+"ms")))
	var source locker = client
	if os.Args[3] == "together" {
		source = client.NewSession(class, ttl)
	}
	fmt.Println("ready -")
	cancels := map[string]context.CancelFunc{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		switch command, key := words[0], words[1]; command {
		case "acquire":
			options := []holdfast.Option{class, ttl}
			if words[2] == "shared" {
				options = append(options, holdfast.Shared())
			}
			ctx, cancel := context.WithCancel(forever)
			cancels[key] = cancel
			go acquire(ctx, source, key, must(time.ParseDuration(words[3]+"ms")), options)
		case "cancel":
			cancels[key]()
		default:
			go obey(command, key, db)
		}
	}
}
