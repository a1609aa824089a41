package buckets

import (
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"net/http"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
	"github.com/honeyant/honeyant/storage/retention"
)

// Source is all that is needed to restore a colony from a bucket.
type Source struct {
	Location    bucket.Location
	Credentials bucket.Credentials
	Key         cluster.RecoveryKey
	Transport   http.RoundTripper // nil: the network
	Trial       bool              // the restored colony will only read its buckets
	At          time.Time         // find only what restores that time or an earlier one; zero: all

	AllowMissing bool // with At, accept a point that lacks versions of its file data
	// TrustUntil, with At, also accepts an object that the server dates later, up to this time.
	TrustUntil time.Time
	// Waiting, if set, makes the restore last through an outage; see bucket.Options.
	Waiting *func(cause error)
}

func (s Source) client() *bucket.Client {
	return bucket.New(s.Location, s.Credentials, bucket.Options{Transport: s.Transport, Waiting: s.Waiting})
}

var errNoColony = errors.New("it holds no colony; name the prefix that contains " + markerKey)

// Recovery is a bucket opened without its colony.
type Recovery struct {
	Authority   *cluster.CA
	Backups     []*backup.Found // newest first; readable while the context of Recover lasts
	Incarnation uint32          // the highest that has used the bucket
	Trial       bool            // see Source
	ReadOnly    error           // after Claim: why the restored colony only reads the bucket
	PassedOver  error           // what a newer backup than the chosen one lacks of its file data

	Selectors map[*backup.Found]retention.Selector // see Scan

	client  *bucket.Client
	marker  marker
	vault   *cluster.Vault
	secrets secrets

	tooEarly error // set if the bucket showed no marker at the time
}

// Recover opens a bucket and finds its backups. It changes nothing there.
func Recover(ctx context.Context, s Source) (*Recovery, error) {
	var a attempt
	if s.At.IsZero() {
		a = tryAt(ctx, s.client(), s, s.At)
		a.err = a.adviseRewind(ctx, a.err)
	} else {
		a = openPast(ctx, s.client(), s)
	}
	if a.err != nil {
		a.Close()
		return nil, describe(s.Location, a.err)
	}
	return a.Recovery, nil
}

// Close closes the connections.
func (r *Recovery) Close() { r.client.Close() }

func (r *Recovery) open(ctx context.Context, s Source) error { return r.openAt(ctx, s, s.At) }

// openAt finds the backups in the bucket as it was at a time, or as it is if that is zero.
func (r *Recovery) openAt(ctx context.Context, s Source, view time.Time) error {
	err := r.rewind(ctx, view, s.TrustUntil)
	if errors.Is(err, honeyant.NotExist) {
		return errNoColony
	}
	if err == nil {
		err = r.unlock(s)
	}
	if err != nil {
		return err
	}
	store := r.Objects()
	if err := r.findBackups(ctx, store, s); err != nil {
		return err
	}
	if r.tooEarly != nil && len(r.Backups) == 0 {
		return r.tooEarly
	}
	r.Incarnation, err = store.Incarnation(ctx, r.Incarnation)
	return err
}

// unlock takes the keys from the marker.
func (r *Recovery) unlock(s Source) (err error) {
	if r.Authority, err = s.Key.Recover(r.marker.Authority); err != nil {
		return err
	}
	if r.vault, err = r.Authority.Vault(); err != nil {
		return err
	}
	if err := r.vault.Open(purpose(r.marker.ID), r.marker.Secrets, &r.secrets); err != nil {
		return err
	}
	r.secrets.Credentials, r.Incarnation = s.Credentials, r.marker.Incarnation
	return nil
}

// Objects returns the bucket as a store of chunks.
func (r *Recovery) Objects() *objects.Store {
	return objects.New(r.client, objects.Options{Key: r.secrets.Key, Plain: r.secrets.Plain})
}

// StoreIn returns which of the restored stores the bucket is, or 0.
func (r *Recovery) StoreIn(ctx context.Context, restored meta.Doer) (honeyant.StoreID, error) {
	all, err := Load(ctx, restored)
	if i := slices.IndexFunc(all, func(c Config) bool { return c.ID == r.marker.ID }); i >= 0 {
		return all[i].Store, err
	}
	return 0, err
}

// Chunks returns which of the restored stores the bucket is, and lists the chunks that it
// has, in order.
func (r *Recovery) Chunks(ctx context.Context, restored meta.Doer) (store honeyant.StoreID, _ iter.Seq2[honeyant.ChunkID, error], _ error) {
	store, err := r.StoreIn(ctx, restored)
	return store, func(yield func(honeyant.ChunkID, error) bool) {
		for o, err := range r.Objects().List(ctx, objects.Chunks) {
			if (err != nil || o.Whole) && !yield(o.ID, err) {
				return
			}
		}
	}, err
}

// Claim puts the location and credentials that worked into the restored metadata, and gives the
// bucket to the restored colony. A trial gets all its buckets only for reading.
func (r *Recovery) Claim(ctx context.Context, restored meta.Doer, incarnation uint32) error {
	all, err := Load(ctx, restored)
	if err != nil {
		return err
	}
	r.marker.Incarnation, r.marker.Owner = incarnation, rand.Text()
	gaps, err := r.takeOver(ctx)
	if err != nil {
		return err
	}
	for i := range all {
		c := &all[i]
		c.Trial = r.Trial
		if c.Trial {
			c.Lock = Lock{}
		}
		if c.ID != r.marker.ID {
			continue
		}
		c.Gaps, c.ReadOnly = gaps, r.ReadOnly != nil
		c.Lock = Lock{Uploads: c.Lock.Uploads, Keep: c.Lock.Keep} // a pass must find out the rest
		if c.ReadOnly || c.Location != r.client.Location() {
			c.Lock = Lock{}
		}
		var s secrets
		if err := r.vault.Open(purpose(c.ID), c.Secrets, &s); err != nil {
			return err
		}
		c.Overtaken = false
		c.Location, c.Owner, c.Taken, s.Credentials = r.client.Location(), r.marker.Owner, false, r.secrets.Credentials
		if c.Secrets, err = r.vault.Seal(purpose(c.ID), s); err != nil {
			return err
		}
	}
	return setting.UpdateJSON(ctx, restored, configSetting, func(stored *Configs) { *stored = all })
}
