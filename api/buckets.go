package api

import (
	"time"

	"github.com/honeyant/honeyant"
)

// BucketRequest adds a bucket as a store, or changes one. Empty fields keep their values.
type BucketRequest struct {
	Location    honeyant.BucketLocation    `json:"location"`
	Credentials honeyant.BucketCredentials `json:"credentials"`
	Name        string                     `json:"name,omitempty"`
	Plain       bool                       `json:"plain,omitempty"` // do not encrypt file data
	ReadBack    *bool                      `json:"read_back,omitempty"`
	Prices      *Offer                     `json:"prices,omitempty"`
	// UsualPrices apply if Prices were never given.
	UsualPrices *Offer `json:"usual_prices,omitempty"`
}

// StoreRequest names a store by its ID, or a bucket by its name.
type StoreRequest struct {
	Store string `json:"store"`
}

// BucketStatus describes a bucket that is a store.
type BucketStatus struct {
	Store        string `json:"store"`
	Name         string `json:"name"`
	URL          string `json:"url"`
	Endpoint     string `json:"endpoint,omitempty"`
	Encrypted    bool   `json:"encrypted"`
	StoredBytes  int64  `json:"stored_bytes"`
	PendingBytes int64  `json:"pending_bytes"` // still to be uploaded
	// BackupAge is that of the newest metadata backup there; nil if it has none.
	BackupAge *float64             `json:"backup_age_seconds,omitempty"`
	Usage     honeyant.BucketUsage `json:"usage"` // of all machines, in this month (UTC)
	Plan      string               `json:"plan,omitempty"`
	Prices    *Offer               `json:"prices,omitempty"`
	Cost      *BucketCost          `json:"cost,omitempty"` // nil without prices
	Problem   string               `json:"problem,omitempty"`
	Trial     bool                 `json:"trial,omitempty"` // the colony is a trial restore, and only reads
	// Overtaken says that the bucket has a backup from a later state or a second copy of the
	// colony, which only reads there.
	Overtaken bool `json:"overtaken,omitempty"`
	// SparedUntil is set while nothing is deleted that the bucket's former owner may need.
	SparedUntil time.Time `json:"spared_until,omitzero"`
	// Projected is a month at the usual pace of the last hour; nil without prices, and at first.
	Projected *BucketCost `json:"projected_cost,omitempty"`
	// Lasting is Projected without a first copy and bursts of reads. The budget goes by it.
	Lasting *BucketCost `json:"lasting_cost,omitempty"`
	// Holdings is all that the colony has there. StoredBytes is only the data of present files.
	Holdings honeyant.BucketHoldings `json:"holdings,omitzero"`
	// KeepsVersions says that deletions free nothing, because the bucket keeps old versions.
	KeepsVersions bool `json:"keeps_versions,omitempty"`
	// MovingFrom is the former location, while that may have objects that this one lacks.
	MovingFrom string `json:"moving_from,omitempty"`
	// MovedFrom is set in the answer to a request that has changed the location.
	MovedFrom string `json:"moved_from,omitempty"`
	// ReadOnly says that the colony was restored from it without being able to write there.
	ReadOnly bool `json:"read_only,omitempty"`
	// DeletionRefused is why the last deletion was refused.
	DeletionRefused string      `json:"deletion_refused,omitempty"`
	Lock            *BucketLock `json:"lock,omitempty"` // nil unless the bucket asks for locks
	// LockUnknown says that the key may not ask whether the bucket has Object Lock.
	LockUnknown bool `json:"lock_unknown,omitempty"`

	// CanRead says that Problem concerns only writes. It stays inside the daemon.
	CanRead bool `json:"-"`
}

// BucketLock is how a bucket's Object Lock stands. The times are zero unless all is locked.
type BucketLock struct {
	Mode    string    `json:"mode,omitempty"` // compliance or governance
	Since   time.Time `json:"since,omitzero"`
	Until   time.Time `json:"until,omitzero"` // for the present contents
	Late    bool      `json:"late,omitempty"` // the renewal
	Problem string    `json:"problem,omitempty"`
}
