// Package dashboard has the status page that `honeyant dashboard` and the gateway serve.
package dashboard

import (
	_ "embed"
	"slices"
	"time"
)

// Page fetches the daemon's answers from addresses beside its own, named after their methods.
//
//go:embed page.html
var Page string

// Deadline ends a question to the daemon; without a leader it needs 3 s.
const Deadline = 5 * time.Second

// Shows reports whether the page may ask for a method of the daemon. None of them changes anything.
func Shows(method string) bool {
	return slices.Contains([]string{"status", "worker.ls", "snapshot.ls", "alerts.ls", "days"}, method)
}
