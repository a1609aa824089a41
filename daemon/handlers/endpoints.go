// This file declares the daemon's methods that take or return this package's types.

package handlers

import (
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/webui"
	"github.com/honeyant/honeyant/meta/record"
)

// Other releases call the methods by these names, so they never change.
const (
	BackupMakeMethod      endpoint.Method[BackupRequest, api.BackupStatus] = "backup.make"
	BackupMakeStartMethod endpoint.Method[BackupRequest, api.Job]          = "backup.make.start"

	ColonyContentsMethod endpoint.Method[endpoint.None, Contents]       = "colony.contents"
	ColonyEventsMethod   endpoint.Method[webui.Question, EventRecord]   = "colony.events"
	ColonyFoldersMethod  endpoint.Method[webui.Question, webui.Folders] = "colony.folders"
	ColonyVolumesMethod  endpoint.Method[endpoint.None, VolumeList]     = "colony.volumes"

	DuStartMethod endpoint.Method[api.PathRequest, TrashJob] = "du.start"

	FileReadMethod endpoint.Method[ReadRequest, []byte] = "file.read"

	foldersStartMethod endpoint.Method[foldersRequest, api.Job] = "folders.start"

	NodeLabelMethod endpoint.Method[LabelRequest, endpoint.None] = "node.label"

	policyCostMethod  endpoint.Method[policyChange, api.PolicyCost]    = "policy.cost"
	policyReachMethod endpoint.Method[policyChange, policyReach]       = "policy.reach"
	PolicySetMethod   endpoint.Method[PolicyRequest, api.PolicyStatus] = "policy.set"
	PolicyTryMethod   endpoint.Method[PolicyRequest, api.PolicyCost]   = "policy.try"

	silenceNoteMethod endpoint.Method[comeback, endpoint.None] = "silence.note"

	StockMethod endpoint.Method[StockRequest, StockReply] = "stock"

	trashCarryMethod        endpoint.Method[gatewayRequest, bool]                = "trash.carry"
	trashDeletionsMethod    endpoint.Method[gatewayRequest, gatewayListing]      = "trash.deletions"
	TrashEmptyMethod        endpoint.Method[TrashRequest, TrashReply]            = "trash.empty"
	TrashEmptyStartMethod   endpoint.Method[TrashJobRequest, TrashJob]           = "trash.empty.start"
	trashForgetMethod       endpoint.Method[gatewayRequest, endpoint.None]       = "trash.forget"
	TrashHistoryMethod      endpoint.Method[record.TrashQuery, record.TrashPage] = "trash.history"
	trashListMethod         endpoint.Method[trashRequest, trash.Listing]         = "trash.list"
	TrashLsMethod           endpoint.Method[TrashRequest, TrashReply]            = "trash.ls"
	TrashLsStartMethod      endpoint.Method[TrashJobRequest, TrashJob]           = "trash.ls.start"
	trashPurgeMethod        endpoint.Method[trashRequest, trash.Listing]         = "trash.purge"
	TrashRestoreMethod      endpoint.Method[trash.Wanted, UndeleteReply]         = "trash.restore"
	TrashRestoreStartMethod endpoint.Method[TrashJobRequest, TrashJob]           = "trash.restore.start"
	TrashRetentionMethod    endpoint.Method[record.TrashQuery, time.Duration]    = "trash.retention"
	trashStartMethod        endpoint.Method[trashJobRequest, api.Job]            = "trash.start"
	TrashUndeleteMethod     endpoint.Method[UndeleteRequest, trash.Restored]     = "trash.undelete"
	trashUndoMethod         endpoint.Method[gatewayRequest, trash.Restored]      = "trash.undo"

	WorkerPaceMethod   endpoint.Method[WorkerRequest, endpoint.None] = "worker.pace"
	WorkerPauseMethod  endpoint.Method[WorkerRequest, endpoint.None] = "worker.pause"
	WorkerResumeMethod endpoint.Method[WorkerRequest, endpoint.None] = "worker.resume"

	WritersLsMethod endpoint.Method[endpoint.None, []Writer] = "writers.ls"
)
