package alerts

import (
	"fmt"
)

// How messages write times.
const (
	minuteFormat = "2006-01-02 15:04"
	dayFormat    = "2 January"
	monthFormat  = "2006-01" // in keys
)

func plural(n uint64, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

func count(n uint64, what string) string { return fmt.Sprintf("%d %s", n, plural(n, what, what+"s")) }

func percent(share float64) string { return fmt.Sprintf("%.0f %%", share*100) }
