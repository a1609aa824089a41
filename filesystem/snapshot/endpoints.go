// This file declares the daemon's methods that take or return this package's types.

package snapshot

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	BeginMethod     endpoint.Method[Request, Snapshot]              = "snapshot.begin"
	BringMethod     endpoint.Method[Wanted, Restored]               = "snapshot.bring"
	CreateMethod    endpoint.Method[Request, CreateReply]           = "snapshot.create"
	HavingMethod    endpoint.Method[Request, []Version]             = "snapshot.having"
	LsMethod        endpoint.Method[endpoint.None, []Snapshot]      = "snapshot.ls"
	PlanMethod      endpoint.Method[ScheduleRequest, endpoint.None] = "snapshot.plan"
	RestoreMethod   endpoint.Method[Wanted, RestoreReply]           = "snapshot.restore"
	RestoredMethod  endpoint.Method[RestoredRequest, Restored]      = "snapshot.restored"
	RmMethod        endpoint.Method[Request, endpoint.None]         = "snapshot.rm"
	ScheduleMethod  endpoint.Method[ScheduleRequest, endpoint.None] = "snapshot.schedule"
	SchedulesMethod endpoint.Method[endpoint.None, []Schedule]      = "snapshot.schedules"
	VersionsMethod  endpoint.Method[Request, []Version]             = "snapshot.versions"
)
