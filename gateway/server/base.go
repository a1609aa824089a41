package server

import (
	"os"
	"strconv"

	"github.com/honeyant/honeyant/internal/inflight"
)

// baseVariable tells a successor above which number its requests begin, so that a number means one
// request as long as people remember it.
const baseVariable = "HONEYANT_GATEWAY_LEDGER_BASE"

// idGap leaves the predecessor numbers for what it still begins while it drains.
const idGap = 1 << 20

// Base returns the highest number that the predecessor may give, 0 without one. It takes the
// variable out of the environment.
func Base() inflight.ID {
	n, err := strconv.ParseUint(os.Getenv(baseVariable), 10, 64)
	if err != nil {
		n = 0
	}
	_ = os.Unsetenv(baseVariable) // the name is valid, so it can not fail
	return inflight.ID(n)
}
