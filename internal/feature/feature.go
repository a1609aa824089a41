// Package feature names the format level that brought each feature. Compare a colony's level with
// these, never with a number. doc/format/README.md describes the levels.
//
// No colony serves below level 8. So the names up to that level are only for code that reads stored
// data, or that runs before a leader has raised the level.
package feature

// Level 2, closed.
const (
	Encoding         = 2 // compressed and encrypted frames
	StoreReports     = 2 // heartbeats tell the level and the stores' directories
	RestingQuorum    = 2 // an idle quorum may rest
	Tmpfiles         = 2 // files without a name
	OpenOnTake       = 2 // a Take may open its file
	ExpectingCommits = 2 // a Commit may name the size and mtime that it expects
	Quotas           = 2
	Trash            = 2
	Views            = 2 // copy-on-write snapshots
	Buckets          = 2 // buckets as stores, and tiers
	LockReclaim      = 2 // locks outlive a session, and share modes
)

// Level 3, closed.
const (
	NAT          = 3
	SyncNames    = 3 // the policy names=sync
	SilentTakes  = 3 // a Take's reply says whether its file is wanted, or its holder silent
	Tags         = 3 // names, inodes, extents and chunks list their policies
	LinksInViews = 3 // snapshots save the directories of linked buckets
	Staging      = 3 // inodes and quotas count staged bytes and extended attributes
	TrashOrigins = 3 // entries of the trash have an origin, and can be carried into it
	QuotaCredit  = 3 // a rename or a restore may pass a quota
	LongLeases   = 3
	FarCopies    = 3
	Owners       = 3
	SyncLogs     = 3
)

// Level 4, closed.
const (
	PackedStores  = 4 // stores pack small chunks, keep their index on disk and compact
	Uses          = 4 // chunks list their extents, and the usage counts waste
	Rewrites      = 4 // a chunk's record says whether the colony has rewritten a part of it
	TrashIndex    = 4
	Losses        = 4 // the record of losses
	ViewOutsiders = 4 // a view counts its files' names outside its tree
	Inheritance   = 4 // far= and bucket= are inherited each by itself
	SetID         = 4 // operations say when setuid and setgid stay
	Details       = 4 // a Lookup tells what else its inode holds, and listings tell large files
	LeaseReads    = 4 // a read under a valid lease needs no leadership check
	Patches       = 4 // recalls carry changes, and exclusive leases can become shared
	Setups        = 4 // settings hold exports, sites, users and alerts
)

// Level 5, closed.
const (
	Patience       = 5 // a setting makes the colony wait longer for a silent machine
	LongTrashPaths = 5 // the trash keeps longer and deeper paths
	LateChanges    = 5 // a journal outlives its leases and its session
	ClientRole     = 5 // a member may be a client, which only uses files
	TokenMakers    = 5 // a token names the machine that made it
	BucketPacks    = 5 // small chunks share an object in a bucket
	KeptPoints     = 5 // a far place keeps older recovery points and their data
	GrowingFiles   = 5 // an inode tells since which version it has only grown
	ListedXattrs   = 5 // a listing may tell the extended attributes of its entries
	BlockCRCs      = 5 // a store keeps the checksums that let it read a part of a frame
)

// Level 6, closed.
const (
	Conflicts    = 6 // copies of conflicts are whole and guarded, and a Flush settles many
	KeptCredit   = 6 // a session may return a part of its credit in a quota
	LockLeases   = 6 // a lease may say that a file has no lock
	ToldCredit   = 6 // the state of a quota tells the caller's credit
	PresentMtime = 6 // a write replaces a date in the future
	DamageCounts = 6 // damaged copies are counted for each store
	LazyNames    = 6 // the policy names=lazy
	FirstInodes  = 6 // a file tells which one it has replaced by renames
	Registry     = 6 // sites, users, certificates and services belong to the colony

	CheckedPoints = 6 // a recovery point may be incomplete or damaged, and far zones are guarded
)

// Level 7, closed.
const (
	KeptDelegations = 7 // the leader tells a session when its delegation is wanted

	KeptLocks = 7 // an expired session loses only the locks that others want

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

	Builds = 9 // a release may have a build, and its manifest the sources

	TypedCauses = 9 // a release and a bucket's problem have a field for what their texts say

	Commits = 9 // a release may name the commit that has its files

	Dockerfiles = 9 // a release may run by a lone Dockerfile

	Copies = 9 // an application may be a copy of another, and its jobs and workers may be off

	RunsInCopies = 9 // several machines may run an application at once

	ReleasePacks = 9 // an application's store may keep small contents in packs

	InnerRoots = 9 // a mount may show a directory below the root of its FUSE connection
)
