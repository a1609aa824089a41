// This file declares the daemon's methods that take or return this package's types.

package alerts

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	LsMethod   endpoint.Method[endpoint.None, Report]            = "alerts.ls"
	TestMethod endpoint.Method[endpoint.None, map[string]string] = "alerts.test"
	DaysMethod endpoint.Method[endpoint.None, map[string]Day]    = "days"
)
