// This file declares the daemon's methods that take or return this package's types.

package setup

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	ForgetMethod endpoint.Method[Machine, endpoint.None]       = "setup.forget"
	GetMethod    endpoint.Method[Machine, Setup]               = "setup.get"
	LsMethod     endpoint.Method[endpoint.None, []Machine]     = "setup.ls"
	NamesMethod  endpoint.Method[Machine, Setup]               = "setup.names"
	OpenMethod   endpoint.Method[Machine, Setup]               = "setup.open"
	SaveMethod   endpoint.Method[endpoint.None, endpoint.None] = "setup.save"
	SealMethod   endpoint.Method[[]byte, endpoint.None]        = "setup.seal"
)
