// This file declares the daemon's methods that take or return this package's types.

package volumes

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	AdoptMethod  endpoint.Method[Request, endpoint.None]     = "volumes.adopt"
	ClaimMethod  endpoint.Method[Request, endpoint.None]     = "volumes.claim"
	CreateMethod endpoint.Method[Request, Volume]            = "volumes.create"
	EnterMethod  endpoint.Method[Request, bool]              = "volumes.enter"
	FillMethod   endpoint.Method[FillRequest, bool]          = "volumes.fill"
	FilledMethod endpoint.Method[FillRequest, endpoint.None] = "volumes.filled"
	GetMethod    endpoint.Method[Request, Volume]            = "volumes.get"
	LeaveMethod  endpoint.Method[Request, Use]               = "volumes.leave"
	LsMethod     endpoint.Method[endpoint.None, []Volume]    = "volumes.ls"
	MarkMethod   endpoint.Method[Request, Volume]            = "volumes.mark"
	RemoveMethod endpoint.Method[Request, endpoint.None]     = "volumes.remove"
	ResizeMethod endpoint.Method[Request, Volume]            = "volumes.resize"
	StampMethod  endpoint.Method[endpoint.None, string]      = "volumes.stamp"
)
