//go:build !linux

package proc

import "errors"

func readInside(Process) ([]byte, error) { return nil, errors.ErrUnsupported }

func parseMounts(string) []Mount { return nil } // there is no such file

// Now returns 0: no start times are known.
func Now() uint64 { return 0 }
