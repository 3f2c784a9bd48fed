// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"database/sql"
	"errors"
	"strconv"
)

// Claim raises the mark of the key in a PostgreSQL database that lockfence pg init has
// prepared, and commits that. From then on no older holder can write. Call it once, before the
// work reads anything. It returns [ErrStale] if a newer holder has claimed the key.
func (k *Lock) Claim(ctx context.Context, db *sql.DB) error {
	if k.hold.Mode != "" {
		return newError(ErrInvalid, "a shared holder of %s cannot claim it", k.hold.Key)
	}
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := k.present(ctx, tx, "SELECT holdfast.claim($1, $2, $3)"); err != nil {
		return err
	}
	return tx.Commit()
}

// Guard must come first in each transaction that writes. It returns [ErrStale] if a newer
// holder has claimed the key; then roll back. Otherwise no newer holder can claim the key
// until the transaction has ended.
func (k *Lock) Guard(ctx context.Context, tx *sql.Tx) error {
	return k.present(ctx, tx, "SELECT holdfast.guard($1, $2, $3)")
}

// Transact runs the work in a guarded transaction, and commits unless it returns an error.
func (k *Lock) Transact(ctx context.Context, db *sql.DB, work func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := k.Guard(ctx, tx); err != nil {
		return err
	}
	if err := work(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// The errors of pgx and of lib/pq both have this method.
type sqlStateError interface {
	error
	SQLState() string
}

func (k *Lock) present(ctx context.Context, tx *sql.Tx, statement string) error {
	_, err := tx.ExecContext(ctx, statement, k.Key(), strconv.FormatInt(k.Token(), 10), k.SessionID())
	if refusal, ok := errors.AsType[sqlStateError](err); ok && refusal.SQLState() == "LK001" {
		return newError(ErrStale, "%v", err)
	}
	return err
}
