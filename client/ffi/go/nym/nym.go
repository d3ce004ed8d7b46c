// Package nym is a client of the Nym mixnet. All methods may be called from any goroutine.
package nym

// #cgo CFLAGS: -I${SRCDIR}/../../include
// #cgo LDFLAGS: -lnym_ffi
// #include <nym.h>
import "C"

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"unsafe"
)

// The kinds of failures, for errors.Is.
var (
	ErrBadArgument = errors.New("bad argument")
	ErrClosed      = errors.New("closed")
	ErrFailed      = errors.New("failed")
	errTimeout     = errors.New("timeout")
)

// Options are what a client is told. Without EnvFile and Network the environment has to name a network.
type Options struct {
	EnvFile     string `json:"envFile,omitempty"`     // describes the network
	Network     string `json:"network,omitempty"`     // "mainnet" or "sandbox"
	Folder      string `json:"folder,omitempty"`      // keeps the keys, so that the address lasts
	Gateway     string `json:"gateway,omitempty"`     // its identity in base58
	TicketStore string `json:"ticketStore,omitempty"` // a file of ticketbooks to pay with
	NoCover     bool   `json:"noCover,omitempty"`     // faster, and an observer sees when something is sent

	AllowRelated bool `json:"allowRelated,omitempty"` // an exit may share the gateway's operator or subnet; for test networks
}

// StartLog logs to standard error, as much as RUST_LOG says.
func StartLog() { C.nym_start_log() }

func (options Options) json() *C.char {
	encoded, _ := json.Marshal(options) // Strings and a bool cannot fail.
	return text(string(encoded))
}

func call(function func() C.int32_t) error {
	// The reason of a failure is kept by the thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	kind := ErrFailed
	switch function() {
	case C.NYM_OK:
		return nil
	case C.NYM_TIMEOUT:
		return errTimeout
	case C.NYM_BAD_ARGUMENT:
		kind = ErrBadArgument
	case C.NYM_CLOSED:
		kind = ErrClosed
	}
	return fmt.Errorf("nym: %w: %s", kind, C.GoString(C.nym_last_error()))
}

// wait calls in short turns, since a context cannot interrupt C.
func wait(ctx context.Context, function func(milliseconds C.int64_t) C.int32_t) error {
	for ctx.Err() == nil {
		if err := call(func() C.int32_t { return function(100) }); err != errTimeout {
			return err
		}
	}
	return ctx.Err()
}

// text lends a string to one call. A NUL would cut it short, and becomes a byte that the library refuses.
func text(value string) *C.char {
	return (*C.char)(unsafe.Pointer(unsafe.StringData(strings.ReplaceAll(value, "\x00", "\xff") + "\x00")))
}

func start(bytes []byte) *C.uint8_t { return (*C.uint8_t)(unsafe.SliceData(bytes)) }

func size(bytes []byte) C.size_t { return C.size_t(len(bytes)) }

func take(result *C.NymBytes) []byte {
	defer C.nym_free(result)
	return append([]byte(nil), unsafe.Slice((*byte)(result.data), result.size)...)
}
