// This file declares the daemon's methods that take or return this package's types.

package controller

import (
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// Other releases call the methods by these names, so they never change.
const (
	ChangeAdmitMethod   endpoint.Method[spec.Release, bool]    = "change.admit"
	ChangeCheckMethod   endpoint.Method[Request, Reply]        = "change.check"
	ChangeGetMethod     endpoint.Method[string, spec.Change]   = "change.get"
	ChangeProposeMethod endpoint.Method[Request, Reply]        = "change.propose"
	ChangeResumeMethod  endpoint.Method[string, endpoint.None] = "change.resume"
	WallsListMethod     endpoint.Method[WallQuery, []Wall]     = "walls.list"
)
