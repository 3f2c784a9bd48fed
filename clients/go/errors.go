// SPDX-License-Identifier: Apache-2.0

package holdfast

import (
	"errors"
	"fmt"
)

// The kinds of errors, for [errors.Is].
var (
	ErrBusy        = errors.New("somebody else holds the key")
	ErrDuplicate   = errors.New("the job has had its run in this period")
	ErrDeadlock    = errors.New("the caller would wait for a key that it holds itself")
	ErrLost        = errors.New("the lock is lost")
	ErrReleased    = errors.New("the lock is released")
	ErrUnavailable = errors.New("no arbiter can serve the request")
	ErrDenied      = errors.New("permission denied")
	ErrInvalid     = errors.New("the request is invalid")
	ErrConfig      = errors.New("the configuration is invalid, or the class is unknown")
	ErrFrozen      = errors.New("an operator has frozen the key")
	ErrQuota       = errors.New("the namespace has reached its quota")
	ErrStale       = errors.New("the resource has refused the token")
)

// An Error is an error of this package with its details. Kind is one of the Err variables, so
// [errors.Is] matches it.
type Error struct {
	Kind    error
	Code    string   // the arbiter's error code, such as "sealed", if an arbiter has sent one
	Detail  string   // a message for people to read
	Holders []Holder // for ErrBusy, the clients that hold the key or wait for it
	status  int
	revoked bool
}

func (e *Error) Error() string { return "holdfast: " + e.Detail }
func (e *Error) Unwrap() error { return e.Kind }

// A Holder describes a client that holds a key or waits for it. The arbiter verifies only
// Identity; the other fields are what that client says about itself.
type Holder struct {
	Identity string `json:"identity"`
	Host     string `json:"host"`
	Program  string `json:"program"`
	PID      int    `json:"pid"`
	Note     string `json:"note"`
}

func newError(kind error, format string, arguments ...any) *Error {
	return &Error{Kind: kind, Detail: fmt.Sprintf(format, arguments...)}
}

var kindsByCode = map[string]error{
	"usage":  ErrInvalid,
	"denied": ErrDenied,
	"config": ErrConfig,
	"lost":   ErrLost,
	"frozen": ErrFrozen,
	"quota":  ErrQuota,
}

func problemOf(a *answer) *Error {
	kind, isKnown := kindsByCode[a.Code]
	if !isKnown {
		kind = ErrUnavailable
	}
	return &Error{Kind: kind, Code: a.Code, Detail: a.Detail, status: a.status, revoked: a.Revoked}
}

// statusOf returns the HTTP status of an arbiter's refusal, or 0.
func statusOf(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.status
	}
	return 0
}
