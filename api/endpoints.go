// This file declares the daemon's methods that take or return this package's types.

package api

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	BackupLsMethod          endpoint.Method[endpoint.None, []BackupStatus] = "backup.ls"
	BackupVerifyMethod      endpoint.Method[VerifyRequest, VerifyReport]   = "backup.verify"
	BackupVerifyStartMethod endpoint.Method[VerifyRequest, Job]            = "backup.verify.start"

	CacheMethod      endpoint.Method[endpoint.None, CacheStatus] = "cache"
	CacheClearMethod endpoint.Method[endpoint.None, CacheStatus] = "cache.clear"

	ColonyExportsMethod endpoint.Method[endpoint.None, map[string][]ExportStatus]     = "colony.exports"
	ColonyStatusMethod  endpoint.Method[endpoint.None, Status]                        = "colony.status"
	ColonyTripsMethod   endpoint.Method[endpoint.None, map[string]map[string]float64] = "colony.trips"

	DirPathsMethod endpoint.Method[[]uint64, [][]byte] = "dir.paths"

	ExportMethod   endpoint.Method[Export, ExportStatus]          = "export"
	ExportLsMethod endpoint.Method[endpoint.None, []ExportStatus] = "export.ls"
	ExportRmMethod endpoint.Method[Export, []Export]              = "export.rm"

	FilePutMethod endpoint.Method[PutRequest, endpoint.None] = "file.put"
	FileSumMethod endpoint.Method[SumRequest, SumReply]      = "file.sum"
	FileWhyMethod endpoint.Method[PathRequest, WhyReport]    = "file.why"

	FsckMethod            endpoint.Method[endpoint.None, FsckReport] = "fsck"
	FsckCompareMethod     endpoint.Method[endpoint.None, FsckReport] = "fsck.compare"
	FsckConfirmMethod     endpoint.Method[endpoint.None, uint32]     = "fsck.confirm"
	FsckGiveUpMethod      endpoint.Method[LostRequest, LostPage]     = "fsck.giveup"
	FsckGiveUpStartMethod endpoint.Method[LostRequest, Job]          = "fsck.giveup.start"
	FsckLostMethod        endpoint.Method[LostRequest, LostPage]     = "fsck.lost"
	FsckReleaseMethod     endpoint.Method[ReleaseRequest, Released]  = "fsck.release"
	FsckStartMethod       endpoint.Method[endpoint.None, Job]        = "fsck.start"

	JobGetMethod endpoint.Method[JobRequest, Job] = "job.get"

	LeaseHoldersMethod endpoint.Method[LeaseQuery, []LeaseHolder] = "lease.holders"

	LossesAckMethod endpoint.Method[LossMark, endpoint.None] = "losses.ack"
	LossesLsMethod  endpoint.Method[LossMark, LossList]      = "losses.ls"

	MountsMethod endpoint.Method[endpoint.None, MountsStatus] = "mounts"

	NodeDrainMethod        endpoint.Method[DrainRequest, endpoint.None] = "node.drain"
	NodeDrainedMethod      endpoint.Method[Target, DrainProgress]       = "node.drained"
	NodeDrainedStartMethod endpoint.Method[Target, Job]                 = "node.drained.start"
	NodeOutMethod          endpoint.Method[Target, endpoint.None]       = "node.out"
	NodeRemoveMethod       endpoint.Method[RemoveRequest, RemoveReply]  = "node.remove"
	NodeResignMethod       endpoint.Method[Target, endpoint.None]       = "node.resign"
	NodeShowMethod         endpoint.Method[Target, ShowReply]           = "node.show"
	NodeTryMethod          endpoint.Method[NodeChange, Warning]         = "node.try"

	OwnerGetMethod     endpoint.Method[OwnerRequest, Ownership]     = "owner.get"
	OwnerLsMethod      endpoint.Method[endpoint.None, []Ownership]  = "owner.ls"
	OwnerReleaseMethod endpoint.Method[OwnerRequest, endpoint.None] = "owner.release"
	OwnerRmMethod      endpoint.Method[OwnerRequest, endpoint.None] = "owner.rm"
	OwnerTakeMethod    endpoint.Method[OwnerRequest, Ownership]     = "owner.take"

	PatienceGetMethod endpoint.Method[endpoint.None, *PatienceStatus]   = "patience.get"
	PatienceSetMethod endpoint.Method[PatienceRequest, *PatienceStatus] = "patience.set"

	PingMethod endpoint.Method[endpoint.None, endpoint.None] = "ping"

	PolicyGetMethod endpoint.Method[PathRequest, PolicyStatus] = "policy.get"

	ProgramMethod endpoint.Method[ProgramRequest, ProgramOffer] = "program"

	QuotaLsMethod  endpoint.Method[PathRequest, []QuotaStatus]  = "quota.ls"
	QuotaSetMethod endpoint.Method[QuotaRequest, endpoint.None] = "quota.set"

	ScrubMethod endpoint.Method[endpoint.None, endpoint.None] = "scrub"

	ServiceHandOverMethod endpoint.Method[HandOverRequest, endpoint.None] = "service.handover"
	ServiceHostMethod     endpoint.Method[OwnerRequest, string]           = "service.host"
	ServiceListMethod     endpoint.Method[endpoint.None, []ServiceStatus] = "service.list"
	ServiceLsMethod       endpoint.Method[endpoint.None, []ServiceStatus] = "service.ls"

	SnapshotCloseMethod endpoint.Method[endpoint.None, endpoint.None] = "snapshot.close"
	SnapshotOpenMethod  endpoint.Method[endpoint.None, endpoint.None] = "snapshot.open"

	StatusMethod endpoint.Method[endpoint.None, Status] = "status"

	StoreAddMethod endpoint.Method[BucketRequest, BucketStatus]  = "store.add"
	StoreKeyMethod endpoint.Method[endpoint.None, string]        = "store.key"
	StoreLsMethod  endpoint.Method[endpoint.None, []StoreStatus] = "store.ls"
	StoreRmMethod  endpoint.Method[StoreRequest, string]         = "store.rm"

	TokenCreateMethod endpoint.Method[TokenRequest, Join]           = "token.create"
	TokenLsMethod     endpoint.Method[endpoint.None, []TokenStatus] = "token.ls"
	TokenRevokeMethod endpoint.Method[RevokeRequest, endpoint.None] = "token.revoke"

	UpgradeMethod      endpoint.Method[UpgradeRequest, UpgradeReply] = "upgrade"
	UpgradeStateMethod endpoint.Method[UpgradeRequest, UpgradeReply] = "upgrade.state"

	VolumeLinkMethod   endpoint.Method[LinkRequest, LinkStatus]       = "volume.link"
	VolumeLinksMethod  endpoint.Method[endpoint.None, []LinkStatus]   = "volume.links"
	VolumeLsMethod     endpoint.Method[endpoint.None, []VolumeStatus] = "volume.ls"
	VolumeUnlinkMethod endpoint.Method[LinkRequest, endpoint.None]    = "volume.unlink"

	WhyMethod endpoint.Method[PathRequest, WhyReport] = "why"

	WorkerLsMethod endpoint.Method[endpoint.None, []WorkerStatus] = "worker.ls"
)
