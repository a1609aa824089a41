package api

import (
	"time"

	"github.com/honeyant/honeyant/api/availability"
)

// Status is what `honeyant status --json` prints.
type Status struct {
	Health    string         `json:"health"`   // ok, degraded, critical
	Headline  string         `json:"headline"` // are my files safe, and can I work?
	Findings  []Finding      `json:"findings"` // what is the matter, the worst first
	Summary   []string       `json:"summary"`  // the same as plain sentences
	Cluster   string         `json:"cluster"`
	Self      string         `json:"self"`
	Leader    string         `json:"leader"` // "" while there is none
	CanLose   int            `json:"can_lose_nodes"`
	Doubt     []string       `json:"doubt,omitempty"` // what is not known; can_lose_nodes is then 0
	Nodes     []NodeStatus   `json:"nodes"`
	Chunks    ChunkStatus    `json:"chunks"`
	Backup    *BackupStatus  `json:"backup,omitempty"` // the newest one
	Drill     *DrillStatus   `json:"drill,omitempty"`  // the last one
	Snapshots SnapshotState  `json:"snapshots"`
	Bytes     ByteStatus     `json:"bytes"`
	Heal      HealStatus     `json:"heal"`
	Balance   BalanceStatus  `json:"balance"`
	Buckets   []BucketStatus `json:"buckets,omitempty"`
	Links     []LinkUsage    `json:"linked_buckets,omitempty"`
	Far       []FarStatus    `json:"far_copies,omitempty"`
	OffSite   *OffSiteStatus `json:"off_site,omitempty"`
	Waits     []LeaseWait    `json:"lease_waits,omitempty"`    // of the whole colony, the longest first
	Mounts    []MountStatus  `json:"mounts"`                   // of this node
	Exports   []ExportStatus `json:"exports,omitempty"`        // of this node
	Missing   []MissingMount `json:"missing_mounts,omitempty"` // of this node
	Unwatched *Unwatched     `json:"unwatched,omitempty"`      // of this node
	Lost      []LostWrite    `json:"lost_writes,omitempty"`    // of this node, in the last day, the newest first
	Losses    uint64         `json:"losses"`                   // that nobody has acknowledged
	Memory    MemoryStatus   `json:"memory"`                   // of this node
	UptimeSec float64        `json:"uptime_seconds"`

	// MetadataAgreed is when a majority of the machines with metadata last had the same.
	MetadataAgreed time.Time `json:"metadata_agreed,omitzero"`

	Paths []PathStatus `json:"paths,omitempty"` // of machines behind NAT; all other pairs connect directly
	// BesidesRelays is what CanLose would be if no relay could fail. It is 0 unless that is more.
	BesidesRelays int `json:"can_lose_besides_relays,omitempty"`

	Waiting  []WaitingFile `json:"waiting_files,omitempty"`
	Unstored []Unstored    `json:"unstored,omitempty"` // by machine
	Mapped   []MappedFile  `json:"mapped_files,omitempty"`

	Fenced []FencedProcess `json:"fenced_processes,omitempty"`

	Patience *PatienceStatus `json:"patience,omitempty"`

	Services []ServiceStatus `json:"services,omitempty"` // with paths from the root of the volume

	Sites        []availability.Site  `json:"sites,omitempty"`       // up to 50, the worst first
	Availability availability.Summary `json:"availability,omitzero"` // of all sites and services

	Applications availability.Overview `json:"applications,omitzero"`
}

// Finding is a problem or a note about the colony's health.
type Finding struct {
	Key    string    `json:"key"`              // the same as long as it is the same trouble
	Level  string    `json:"level"`            // notice, warning, critical
	Effect string    `json:"effect,omitempty"` // failing, weaker, full, unmounted, unreadable, stopped, lost; empty: none now
	Title  string    `json:"title"`
	Cause  string    `json:"cause,omitempty"`
	Do     string    `json:"do,omitempty"`
	Away   string    `json:"machine_away,omitempty"`
	Since  time.Time `json:"since,omitzero"` // as far as it is known
}

// NodeStatus is a node in lists.
type NodeStatus struct {
	ID              string  `json:"id"`
	Name            string  `json:"name"`
	Address         string  `json:"address"`
	Zone            string  `json:"zone,omitempty"`
	Far             bool    `json:"far,omitempty"` // its zone holds only far copies
	State           string  `json:"state"`         // up, down, out, removed
	Voter           bool    `json:"voter"`
	Role            string  `json:"role"`
	Leader          bool    `json:"leader"`
	SilentSeconds   float64 `json:"silent_seconds"`
	CapacityBytes   int64   `json:"capacity_bytes"`
	UsedBytes       int64   `json:"used_bytes"`
	AvailableBytes  int64   `json:"available_bytes"`
	Version         string  `json:"version,omitempty"`
	Outdated        bool    `json:"outdated,omitempty"` // its program is too old for the colony, and is refused
	ReplicasToMove  int64   `json:"replicas_to_move,omitempty"`
	DrainedSafely   bool    `json:"drained,omitempty"`
	LastHeartbeatOK bool    `json:"heartbeat_ok"`
	Fitness         string  `json:"fitness,omitempty"`       // fit, doubt, unfit
	Fault           string  `json:"fault,omitempty"`         // silent, unreachable, disk-hung, past, disk-failed, behind, disk-full, cut, store-missing
	Reason          string  `json:"reason,omitempty"`        // the fault and what to do, or the doubt
	Client          bool    `json:"client,omitempty"`        // it only uses files
	Laptop          bool    `json:"laptop,omitempty"`        // it only mounts, and may be off
	Locked          bool    `json:"waits_for_key,omitempty"` // it is on, but lacks the key to its disks
	Encryption      string  `json:"encryption,omitempty"`    // of its disks: on or off; empty: not known
}

// BackupStatus is a backup of the metadata in the cluster's own stores.
type BackupStatus struct {
	Number      uint32    `json:"number"` // within its incarnation
	Incarnation uint32    `json:"incarnation"`
	Made        time.Time `json:"made"`
	AgeSeconds  float64   `json:"age_seconds"`
	Inodes      uint64    `json:"inodes"`
	Chunks      uint64    `json:"chunks"`
	Bytes       int64     `json:"bytes"`  // one copy
	Copies      int       `json:"copies"` // stores that hold all of it
	// Warning names the buckets that cannot restore a backup that was just made. In a status it
	// says that a later attempt has failed, or that older backups were deleted early.
	Warning string `json:"warning,omitempty"`
}

// SnapshotState summarises the snapshots.
type SnapshotState struct {
	Count  int       `json:"count"`
	Inodes uint64    `json:"inodes"` // files and directories in all of them
	Newest time.Time `json:"newest,omitzero"`
}

// BackupFound is a backup that was found in stores without the metadata.
type BackupFound struct {
	Cluster     string    `json:"cluster"`
	Incarnation uint32    `json:"incarnation"`
	Number      uint32    `json:"number"`
	Made        time.Time `json:"made"`
	Inodes      uint64    `json:"inodes"`
	Chunks      uint64    `json:"chunks"`
	Bytes       int64     `json:"bytes"`
	Parts       int       `json:"parts"`
	Missing     int       `json:"parts_missing"` // in none of the stores that were searched
	Verified    bool      `json:"verified"`      // read whole, and as it was made
	Fault       string    `json:"fault,omitempty"`
	Kept        bool      `json:"kept,omitempty"`   // a recovery point whose file data is kept too
	At          time.Time `json:"at,omitzero"`      // selects it, in a list from a bucket's versions
	Redated     time.Time `json:"redated,omitzero"` // its date there, if that must be trusted

	Incomplete bool `json:"incomplete,omitempty"` // in a list: a point made without some file data

	Report *RestoreReport `json:"report,omitempty"` // of a restore
}

// ChunkStatus counts chunks.
type ChunkStatus struct {
	Total           uint64 `json:"total"`
	UnderReplicated uint64 `json:"under_replicated"`
	Lost            uint64 `json:"lost"` // no replica on any store that is up
	Dead            uint64 `json:"dead"`

	Sparse    uint64 `json:"sparse"`          // with so many unused bytes that they are rewritten
	Unused    int64  `json:"unused"`          // bytes of these that no file uses, one copy counted
	Rewritten uint64 `json:"rewritten"`       // under the present leader
	Freed     int64  `json:"freed"`           // by these, one copy counted
	Stuck     string `json:"stuck,omitempty"` // why sparse chunks cannot be rewritten
}

// ByteStatus is the space of the cluster at the default policy.
type ByteStatus struct {
	Capacity  int64 `json:"capacity"`
	Used      int64 `json:"used"`
	Available int64 `json:"available"`
	Trash     int64 `json:"trash,omitempty"`     // of Used
	Files     int64 `json:"files,omitempty"`     // what files need, before compression
	Snapshots int64 `json:"snapshots,omitempty"` // what only snapshots need; likewise
	Waste     int64 `json:"waste,omitempty"`     // what is stored, and nothing needs; likewise
}

// BalanceStatus is the progress of moving data to emptier machines.
type BalanceStatus struct {
	Bytes      int64   `json:"bytes"`       // that are still to be moved
	ETASeconds float64 `json:"eta_seconds"` // 0: not known yet
	Paused     bool    `json:"paused,omitempty"`
}

// HealStatus is the progress of re-creating copies.
type HealStatus struct {
	Pending    uint64  `json:"pending"`
	ETASeconds float64 `json:"eta_seconds"`
	Stuck      string  `json:"stuck,omitempty"` // why chunks cannot be healed
	Current    bool    `json:"current"`         // all chunks were looked at since a machine or a store last changed its state
	Counted    bool    `json:"counted"`         // and since the leader or a policy last changed: else can_lose_nodes is not known, and 0
}

// MountStatus is one mount of this node.
type MountStatus struct {
	Volume         string `json:"volume"`
	Path           string `json:"path"`
	Transport      string `json:"fuse_transport"` // dev; from a daemon of 0.8.0 also uring or uring-direct
	Session        uint64 `json:"session"`
	OpenFiles      int    `json:"open_files"`
	Inodes         int    `json:"inodes"`
	DirtyBytes     int64  `json:"dirty_bytes"`
	ReadCacheBytes int64  `json:"read_cache_bytes"`
	// Leases held by this node, and its unflushed changes.
	HeldInodes        int     `json:"held_inodes"`   // exclusive leases
	SharedInodes      int     `json:"shared_inodes"` // shared leases: what it remembers, and others may too
	RecalledInodes    uint64  `json:"recalled_inodes"`
	JournalRecords    int     `json:"journal_records"`
	JournalBytes      int64   `json:"journal_bytes"`
	JournalAgeSeconds float64 `json:"journal_age_seconds"`
	SlowestFlush      float64 `json:"slowest_flush_seconds"`
	LostChanges       uint64  `json:"lost_changes"`
	Hidden            int     `json:"hidden_files,omitempty"` // that lie below the mount, written while it was away
}

// MissingMount is a configured mount that is not mounted.
type MissingMount struct {
	Path      string    `json:"path"`
	Since     time.Time `json:"since"`
	Reason    string    `json:"reason"`
	Unmounted bool      `json:"unmounted,omitempty"` // by somebody, so it is not tried again
}

// LostWrite describes writes or changes from this node that a file or directory has lost.
type LostWrite struct {
	Path    string    `json:"path"` // in the volume, as far as it is known
	At      time.Time `json:"at"`
	Bytes   int64     `json:"bytes,omitempty"`
	Changes int       `json:"changes,omitempty"` // of names or attributes
	Reason  string    `json:"reason"`
}

// MountsStatus is the local state of this node's mounts.
type MountsStatus struct {
	Mounted []string       `json:"mounted"`
	Missing []MissingMount `json:"missing"`
}

// MemoryStatus is the daemon's memory use by pool.
type MemoryStatus struct {
	CapBytes  int64            `json:"cap_bytes"`
	RSSBytes  int64            `json:"rss_bytes"`
	HeapBytes int64            `json:"heap_bytes"`
	Pools     map[string]int64 `json:"pools_bytes"`

	LockedBytes int64 `json:"locked_bytes"` // the program, a part of RSSBytes; 0 if it cannot be locked
}

// StoreStatus is a store in lists.
type StoreStatus struct {
	ID             string `json:"id"`
	Node           string `json:"node"`
	Path           string `json:"path,omitempty"`   // on the node, if it has told it; a bucket's URL
	Bucket         string `json:"bucket,omitempty"` // its name
	State          string `json:"state"`
	CapacityBytes  int64  `json:"capacity_bytes"`
	UsedBytes      int64  `json:"used_bytes"`
	AvailableBytes int64  `json:"available_bytes"`
	DamagedCopies  uint64 `json:"damaged_copies,omitempty"` // ever found there
}

// VolumeStatus is a volume in lists.
type VolumeStatus struct {
	Name        string `json:"name"`
	Inodes      uint64 `json:"inodes"`
	Bytes       uint64 `json:"bytes"`
	InlineBytes uint64 `json:"inline_bytes"`
	Chunks      uint64 `json:"chunks"`
	ChunkBytes  uint64 `json:"chunk_bytes"`
}

// Join holds the arguments of `honeyant join ADDRESS --token TOKEN`.
type Join struct {
	Address string `json:"address"`
	Token   string `json:"token"`
}

// ProgramRequest asks a node to serve its binary to joining machines for a limited time.
type ProgramRequest struct {
	Seconds float64 `json:"seconds"`
}

// ProgramOffer locates the binary. A joining machine cannot verify the node's certificate, so it
// must verify the checksum.
type ProgramOffer struct {
	Address string `json:"address"` // host:port of the node
	Path    string `json:"path"`    // of the URL; nobody can guess it
	SHA256  string `json:"sha256"`
	Arch    string `json:"arch"` // as Go calls it
}

// TokenRequest asks for a token. Zero means the defaults: a day, any number of machines.
type TokenRequest struct {
	TTLSeconds float64 `json:"ttl_seconds,omitempty"`
	Uses       uint32  `json:"uses,omitempty"`
	Client     bool    `json:"client,omitempty"`
}

// TokenStatus is a token in lists.
type TokenStatus struct {
	Name      string    `json:"name"`
	Maker     string    `json:"maker,omitempty"` // the ID of the machine that made it, if known
	Expires   time.Time `json:"expires"`
	Expired   bool      `json:"expired"`
	UsesLeft  uint32    `json:"uses_left"` // 0 in the list means used up
	Unlimited bool      `json:"unlimited"`
	Client    bool      `json:"client,omitempty"` // it admits clients
}

// PolicyStatus is the policy that holds at a path.
type PolicyStatus struct {
	Path            string   `json:"path"`
	From            string   `json:"from"` // the directory that carries it, or "default"
	Copies          int      `json:"copies"`
	Auto            bool     `json:"auto"`
	MinCopies       int      `json:"min_copies"`
	MinAuto         bool     `json:"min_copies_auto,omitempty"` // a write settles for fewer if it must
	Placement       string   `json:"placement"`
	Stores          []string `json:"stores,omitempty"`
	Bucket          string   `json:"bucket,omitempty"`
	Tier            string   `json:"tier,omitempty"`
	Far             string   `json:"far,omitempty"` // the zone or bucket that gets a further copy later
	AfterSeconds    float64  `json:"after_seconds,omitempty"`
	Asked           int      `json:"copies_asked,omitempty"` // copies are fewer if fewer machines can hold one
	Notes           []string `json:"notes,omitempty"`        // what it means where that is less than two copies, or than asked for
	Trash           string   `json:"trash,omitempty"`        // how long deleted files are kept, or "off"
	Names           string   `json:"names,omitempty"`        // "sync" or "lazy": all changes of names wait for a commit, or none
	BackgroundMoves bool     `json:"moves_existing_data,omitempty"`

	Inherited     []string          `json:"inherited,omitempty"` // of far and bucket, those that From has from further up
	Off           []string          `json:"off,omitempty"`       // and those that it has set to off
	Unreached     []UnreachedPolicy `json:"unreached,omitempty"` // only after a change
	MoreUnreached int               `json:"more_unreached,omitempty"`
}

// WhyReport explains one path.
type WhyReport struct {
	Path      string     `json:"path"`
	Ino       uint64     `json:"ino"`
	Type      string     `json:"type"`
	SizeBytes uint64     `json:"size_bytes"`
	Inline    uint64     `json:"inline_bytes"`
	Holes     uint64     `json:"hole_bytes"`
	Policy    string     `json:"policy"`
	Chunks    []WhyChunk `json:"chunks"`
	Sentences []string   `json:"sentences"`
	// Leases lists the nodes that hold a shared or exclusive lease on it.
	Leases []LeaseHolder `json:"leases"`
	// Waits lists pending recalls on it and its parent directories.
	Waits []LeaseWait `json:"lease_waits,omitempty"`
	// Owner is the tree that it lies in, if that has or had an owner.
	Owner *Ownership `json:"owner,omitempty"`
}

// LeaseHolder is a session that has a lease on a file or directory.
type LeaseHolder struct {
	Session       uint64  `json:"session"`
	Node          string  `json:"node"`
	Name          string  `json:"name"`           // the node's
	Exclusive     bool    `json:"exclusive"`      // it may change it without asking
	Recalled      bool    `json:"recalled"`       // it was asked to give it back
	WaitedSeconds float64 `json:"waited_seconds"` // for which others have waited for that; 0: nobody does
	SilentSeconds float64 `json:"silent_seconds"`
}

// LeaseWait is a lease that others have waited for longer than usual.
type LeaseWait struct {
	LeaseHolder
	Ino  uint64 `json:"ino"`
	Path string `json:"path,omitempty"` // in the volume, if it is known
}

// LeaseQuery asks who has leases on an inode.
type LeaseQuery struct {
	Ino uint64 `json:"ino"`
}

// WhyChunk is one chunk of a file.
type WhyChunk struct {
	ID       string       `json:"id"`
	Bytes    uint32       `json:"bytes"`
	Extents  int          `json:"extents"`
	Cold     bool         `json:"cold,omitempty"` // it needs only its copy in the tier
	Replicas []WhyReplica `json:"replicas"`
}

// WhyReplica is one copy.
type WhyReplica struct {
	Store      string `json:"store"`
	Node       string `json:"node"`
	Generation uint64 `json:"generation"`
	State      string `json:"state"` // ok, down, bad, dropping, missing
}

// WorkerStatus is a background job.
type WorkerStatus struct {
	Name     string  `json:"name"`
	State    string  `json:"state"`
	Progress string  `json:"progress,omitempty"`
	Error    string  `json:"last_error,omitempty"`
	ETA      float64 `json:"eta_seconds,omitempty"`

	PacePercent float64 `json:"pace_percent,omitempty"` // of the time that it may work
}

// FsckReport is what `honeyant fsck` found.
type FsckReport struct {
	OK            bool     `json:"ok"` // all was looked at, and is well
	Inodes        uint64   `json:"inodes"`
	Chunks        uint64   `json:"chunks"`
	Replicas      uint64   `json:"replicas"`
	ReplicaBytes  uint64   `json:"replica_bytes"`
	Faults        []string `json:"faults"`
	Missing       uint64   `json:"missing_replicas"`
	Unknown       uint64   `json:"unknown_replicas"`
	Quarantined   uint64   `json:"quarantined_replicas"`
	StoresSkipped []string `json:"stores_not_reached,omitempty"`

	ShortChunks uint64     `json:"short_chunks"` // with fewer copies than a policy asks for
	LostChunks  uint64     `json:"lost_chunks"`  // without a sound copy
	LostFiles   []LostFile `json:"lost_files,omitempty"`
	Losses      uint64     `json:"losses"`              // on record, and not acknowledged; OK does not depend on them
	MoreLost    []byte     `json:"more_lost,omitempty"` // LostRequest.After for the rest of LostFiles

	Waiting []WaitingFile `json:"waiting_files,omitempty"`

	Unproven      []string `json:"loss_not_proven,omitempty"` // why lost data may come back, and what to do
	DamagedStores []string `json:"damaged_stores,omitempty"`  // no scrub has cleared them since; OK does not depend on them

	PastDamaged int `json:"past_damaged,omitempty"` // kept points that have lost data; only new damage is a fault

	Agreeing []string `json:"metadata_agrees_on,omitempty"` // the machines whose metadata was found equal
}

// Bad reports whether the check found a fault.
func (r *FsckReport) Bad() bool {
	return len(r.Faults) > 0 || r.Missing > 0 || r.LostChunks > 0 || len(r.LostFiles) > 0
}

// PutRequest writes a piece of a file without a mount, making its directories.
type PutRequest struct {
	Path   string `json:"path"` // below the root of the volume
	Offset int64  `json:"offset_bytes"`
	Data   []byte `json:"data"`
	Last   bool   `json:"last"` // close the file
}

// SumRequest reads a file without a mount.
type SumRequest struct {
	Path string `json:"path"`
}

// SumReply is a file's checksum and size.
type SumReply struct {
	SHA256 []byte `json:"sha256"`
	Bytes  int64  `json:"bytes"`
}
