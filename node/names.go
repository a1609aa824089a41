package node

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/node/commands"
)

// Aliases from version 0.1.0 for the types of package commands.
type (
	AlertChange     = commands.AlertChange
	BackupRequest   = commands.BackupRequest
	DrainProgress   = commands.DrainProgress
	DrainRequest    = commands.DrainRequest
	LabelRequest    = commands.LabelRequest
	PathRequest     = commands.PathRequest
	PolicyRequest   = commands.PolicyRequest
	ReadRequest     = commands.ReadRequest
	RemoveRequest   = commands.RemoveRequest
	RestoreReply    = commands.RestoreReply
	RestoredRequest = commands.RestoredRequest
	ScheduleRequest = commands.ScheduleRequest
	ShowReply       = commands.ShowReply
	SnapshotReply   = commands.SnapshotReply
	SnapshotRequest = commands.SnapshotRequest
	Target          = commands.Target
	WorkerRequest   = commands.WorkerRequest
)

// ParsePolicy is commands.ParsePolicy.
func ParsePolicy(words []string) (honeyant.Policy, error) { return commands.ParsePolicy(words) }
