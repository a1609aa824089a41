package daemon

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
)

// Aliases from version 0.1.0 for the types of package commands.
type (
	AlertChange     = alerts.SetRequest
	BackupRequest   = handlers.BackupRequest
	DrainProgress   = handlers.DrainProgress
	DrainRequest    = handlers.DrainRequest
	LabelRequest    = handlers.LabelRequest
	PathRequest     = handlers.PathRequest
	PolicyRequest   = handlers.PolicyRequest
	ReadRequest     = handlers.ReadRequest
	RemoveRequest   = handlers.RemoveRequest
	RestoreReply    = handlers.RestoreReply
	RestoredRequest = handlers.RestoredRequest
	ScheduleRequest = handlers.ScheduleRequest
	ShowReply       = handlers.ShowReply
	SnapshotReply   = handlers.SnapshotReply
	SnapshotRequest = handlers.SnapshotRequest
	Target          = handlers.Target
	WorkerRequest   = handlers.WorkerRequest
)

// ParsePolicy is handlers.ParsePolicy.
func ParsePolicy(words []string) (honeyant.Policy, error) { return handlers.ParsePolicy(words) }
