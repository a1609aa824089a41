// Package feature names the format level that brought each feature. Compare a colony's level with
// these, never with a number. doc/format/README.md describes them.
package feature

// Level 2, closed.
const (
	Encoding            = 2 // compressed and encrypted frames
	StoreReports        = 2 // heartbeats tell the level and the stores' directories
	RestingQuorum       = 2 // an idle quorum may rest
	Tmpfiles            = 2 // files without a name
	OpenOnTake          = 2 // a Take may open its file
	ExpectingCommits    = 2 // a Commit may name the size and mtime that it expects
	Quotas              = 2
	Trash               = 2
	Views               = 2 // copy-on-write snapshots
	Buckets             = 2 // buckets as stores, and tiers
	LinkedBuckets       = 2
	SharedCache         = 2 // machines answer calls to their disk caches
	DifferentialBackups = 2
	LockReclaim         = 2 // locks outlive a session, and share modes
)

// Level 3, closed.
const (
	NAT            = 3
	SyncNames      = 3 // the policy names=sync
	SilentTakes    = 3 // a Take's reply says whether its file is wanted, or its holder silent
	Tags           = 3 // names, inodes, extents and chunks list their policies
	LinksInViews   = 3 // snapshots save the directories of linked buckets
	BucketMoves    = 3 // a store can move from a bucket that still answers
	Staging        = 3 // inodes and quotas count staged bytes and extended attributes
	TrashOrigins   = 3 // entries of the trash have an origin, and can be carried into it
	QuotaCredit    = 3 // a rename or a restore may pass a quota
	LongLeases     = 3
	FarCopies      = 3
	Owners         = 3
	Echoes         = 3 // a daemon may leave an inotify helper to the next one
	IDMaps         = 3 // mounts may be idmapped
	SyncLogs       = 3
	Defragmenting  = 3
	CompressedHops = 3 // a put may carry compressed frames from one store to the next
)

// Level 4, closed.
const (
	BackupChains     = 4 // a differential backup may build on another, and the list has pages
	Drills           = 4
	PackedStores     = 4 // stores pack small chunks, keep their index on disk and compact
	Batches          = 4 // stores copy, verify and delete chunks in batches
	Uses             = 4 // chunks list their extents, and the usage counts waste
	Rewrites         = 4 // a chunk's record says whether the colony has rewritten a part of it
	Settling         = 4 // an idle session tells the leader which chunks it has finished with
	TrashIndex       = 4
	Losses           = 4 // the record of losses
	ViewOutsiders    = 4 // a view counts its files' names outside its tree
	Inheritance      = 4 // far= and bucket= are inherited each by itself
	VolumeUsers      = 4 // named volumes record their users and their origin
	HeldDockerSocket = 4 // the holder keeps the socket of the Docker driver
	AgreedLocks      = 4 // the ledger notes that the leader has the same locks
	BoundFiles       = 4 // the ledger lists the roots of bind mounts
	SetID            = 4 // operations say when setuid and setgid stay
	Details          = 4 // a Lookup tells what else its inode holds, and listings tell large files
	LeaseReads       = 4 // a read under a valid lease needs no leadership check
	Patches          = 4 // recalls carry changes, and exclusive leases can become shared
	Setups           = 4 // settings hold exports, sites, users and alerts
)

// Level 5, closed.
const (
	Patience       = 5 // a setting makes the colony wait longer for a silent machine
	LongTrashPaths = 5 // the trash keeps longer and deeper paths
	LateChanges    = 5 // a journal outlives its leases and its session
	SnapshotPaths  = 5 // snapshots and schedules may name paths that are not UTF-8
	ClientRole     = 5 // a member may be a client, which only uses files
	TokenMakers    = 5 // a token names the machine that made it
	Safeguards     = 5 // a setting queues the alerts about removed safeguards
	SealedSetups   = 5 // only the leader opens the stored sites and users of a machine
	BucketPacks    = 5 // small chunks share an object in a bucket
	BucketPoints   = 5 // a bucket that holds copies gets the metadata promptly
	KeptPoints     = 5 // a far place keeps older recovery points and their data
	BucketEvidence = 5 // the colony records what it has put into buckets and let go there
	GrowingFiles   = 5 // an inode tells since which version it has only grown
	ListedXattrs   = 5 // a listing may tell the extended attributes of its entries
	PartialFrames  = 5 // a store sends only the wanted bytes of a frame
	BlockCRCs      = 5 // a store keeps the checksums that let it read a part of a frame
	ObjectLock     = 5 // objects stay locked while they are needed
)

// Level 6, closed.
const (
	Conflicts    = 6 // copies of conflicts are whole and guarded, and a Flush settles many
	KeptCredit   = 6 // a session may return a part of its credit in a quota
	LockQueues   = 6 // the leader queues those who wait for a lock
	LockLeases   = 6 // a lease may say that a file has no lock
	ToldCredit   = 6 // the state of a quota tells the caller's credit
	PresentMtime = 6 // a write replaces a date in the future
	DamageCounts = 6 // damaged copies are counted for each store
	LazyNames    = 6 // the policy names=lazy
	ShortLocks   = 6 // an upload gets a long lock only if it lives on
	Holdings     = 6 // the colony records all that a bucket holds
	FirstInodes  = 6 // a file tells which one it has replaced by renames
	Registry     = 6 // sites, users, certificates and services belong to the colony

	CheckedPoints = 6 // a recovery point may be incomplete or damaged, and far zones are guarded
)

// Level 7, closed.
const (
	Trials = 7 // the leader tries each change of a site or service, and may take it back

	KeptDelegations = 7 // the leader tells a session when its delegation is wanted

	OwnUsers = 7 // the colony makes users for sites and services

	KeptLocks = 7 // an expired session loses only the locks that others want

	SiteOptions = 7 // flags adjust a site

	SiteUsers = 7 // a user can be kept to some sites

	LastingLinks = 7 // a link follows its folder, and a user's links can be turned off

	Placement = 7 // runners tell their trials and memory, and the colony records where starts worked

	Apps = 7 // sites and services may run the releases of an application
)

// Level 8, closed.
const (
	Comparisons = 8 // the replicas of the metadata are compared at one index of the log

	PrivateFiles = 8 // a site may hide its private files

	Containers = 8 // a project's containers may be disposable, and its images are stored by layer

	AppData = 8 // a release tells its data from its code, and may bring its .env file

	ClosedPorts = 8 // an application's port may be closed to strangers and neighbours

	DatabaseShares = 8 // an application's tables may count towards its quota

	Procedures = 8 // a change may drop sites, and the colony finishes restores and changes of user

	Admission = 8 // visitors reach a new release only after it has shown that it works
	Envelopes = 8 // a new application has its own /tmp

	Migrations = 8 // a deploy may run a command before its release starts
	Workers    = 8 // a release may have workers, and come from a Procfile
)

// Level 9, open.
const (
	InheritedKeys = 9 // a policy inherits each key that it does not name
	Nightly       = 9 // snapshots of each night are on by default, and give way to new data

	NamedPorts = 9 // a service may name its open ports and its callers

	ChosenUsers = 9 // a PHP site may name the machine's FPM, and a static application has a user

	Published = 9 // a site may name the paths that it serves besides its pages

	SealedDotEnv = 9 // the registry has the text of a deployed .env, and the release a link

	ManifestOrigins = 9 // a manifest has the source of its ignored files, and its exclusions

	MigrationReports = 9 // the colony stores what has become of a migration and its data

	ExposedLinks = 9 // a link may collect files in a folder that a site publishes

	Conversion = 9 // the colony closes what older releases have left open

	TypedCauses = 9 // a release and a bucket's problem have a field for what their texts say
)
