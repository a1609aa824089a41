//go:build !linux

package proc

import "errors"

func readInside(Process) ([]byte, error) { return nil, errors.ErrUnsupported }
