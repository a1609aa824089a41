package uring

import (
	"context"
	"errors"
	"os"
)

// Relay returns errors.ErrUnsupported.
//
// Deprecated: serve a connection over /dev/fuse if it must survive a crash.
func Relay(context.Context, int, *os.File, Layout, func(error)) error { return errors.ErrUnsupported }
