//go:build demo

// `make demo` leaves out the charts, which are slow to compile.

package measure

import (
	"io"

	"github.com/honeyant/honeyant/capacity/bench"
)

func printVerdicts(io.Writer, []*bench.Run) {} // they come with the report
