// SPDX-License-Identifier: Apache-2.0

// Works in steps of a second while it holds a key, with libholdfast.
//
//	go build worker.go
//	./worker jobs/import 30
package main

// #cgo pkg-config: holdfast
// #include <holdfast.h>
// #include <stdlib.h>
// extern void fence(void *context, int64_t left_ms);
import "C"

import (
	"context"
	"fmt"
	"os"
	"runtime/cgo"
	"strconv"
	"time"
	"unsafe"
)

//export fence
func fence(cancel unsafe.Pointer, leftMs C.int64_t) {
	(*cgo.Handle)(cancel).Value().(context.CancelFunc)()
	if leftMs == 0 { // too late: somebody else may hold the key
		os.Exit(C.HOLDFAST_LOST)
	}
}

// withLock runs work while it holds the key. The context is cancelled when the lease
// cannot be renewed, at the latest at its deadline. The status is one of holdfast.h.
func withLock(key string, wait time.Duration, work func(ctx context.Context, token int64)) (int, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	handle := cgo.NewHandle(cancel)
	defer handle.Delete()
	// C may keep no pointer into the memory of Go.
	cHandle, cKey := C.malloc(C.sizeof_uintptr_t), C.CString(key)
	defer C.free(cHandle)
	defer C.free(unsafe.Pointer(cKey))
	*(*cgo.Handle)(cHandle) = handle

	var session *C.struct_holdfast_session
	options := C.struct_holdfast_options{fence: (*C.holdfast_fence)(C.fence), context: cHandle}
	status := C.holdfast_open(&options, &session)
	defer C.holdfast_close(session)
	if status == C.HOLDFAST_OK {
		status = C.holdfast_wait(session, cKey, C.HOLDFAST_EXCLUSIVE, C.int64_t(wait.Milliseconds()))
	}
	if status == C.HOLDFAST_OK {
		work(ctx, int64(C.holdfast_token(session)))
		status = C.holdfast_release(session)
	}
	if status != C.HOLDFAST_OK {
		return int(status), fmt.Errorf("%s", C.GoString(C.holdfast_error(session)))
	}
	return 0, nil
}

func main() {
	steps, err := strconv.Atoi(os.Args[len(os.Args)-1])
	if len(os.Args) != 3 || err != nil {
		fmt.Fprintln(os.Stderr, "usage: worker KEY STEPS")
		os.Exit(C.HOLDFAST_INVALID)
	}
	status, err := withLock(os.Args[1], time.Minute, func(ctx context.Context, token int64) {
		for step := 1; step <= steps && ctx.Err() == nil; step++ {
			// Send the token with each write, so that a late one is refused.
			fmt.Printf("step %d with token %d\n", step, token)
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}
