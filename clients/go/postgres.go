// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"context"
	"database/sql"
	"errors"
	"strconv"
)

// Claim records the lock's token in a PostgreSQL database that lockfence pg init has prepared,
// and commits. From then on the database refuses writes of earlier holders of the key. Call
// Claim once, before the work reads anything. It returns [ErrStale] if a newer holder has
// already claimed the key.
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

// Guard checks the token in a transaction, and must come first in each transaction that writes.
// It returns [ErrStale] if a newer holder has claimed the key; then roll back. Otherwise no
// newer holder can claim the key until the transaction has ended.
func (k *Lock) Guard(ctx context.Context, tx *sql.Tx) error {
	return k.present(ctx, tx, "SELECT holdfast.guard($1, $2, $3)")
}

// Transact begins a transaction, calls [Lock.Guard], and runs work. It commits if neither
// returns an error, and otherwise rolls back.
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

// An sqlStateError is an error of a PostgreSQL driver. Both pgx and lib/pq implement it.
type sqlStateError interface {
	error
	SQLState() string
}

// present runs the statement with the lock's key, token and session id. It turns the database's
// refusal of a stale token into ErrStale.
func (k *Lock) present(ctx context.Context, tx *sql.Tx, statement string) error {
	_, err := tx.ExecContext(ctx, statement, k.Key(), strconv.FormatInt(k.Token(), 10), k.SessionID())
	if refusal, ok := errors.AsType[sqlStateError](err); ok && refusal.SQLState() == "LK001" {
		return newError(ErrStale, "%v", err)
	}
	return err
}
