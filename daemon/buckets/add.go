package buckets

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/objects"
)

var validName = lazyregexp.New(`^[\pL\pN][\pL\pM\pN._-]*$`) // a counted repeat would take 1 MB

const (
	formerTimeout = 5 * time.Second
)

const maxName = 63 // characters

// Add makes a bucket a store, or updates one that already is. leader must be the local leader, and
// calls must not overlap. An interrupted Add can be repeated.
func (t *Table) Add(ctx context.Context, leader meta.Doer, req api.BucketRequest) (honeyant.StoreID, error) {
	ca, err := cluster.LoadCA(ctx, leader)
	if err != nil {
		return 0, err
	}
	all, err := Load(ctx, leader)
	if err != nil {
		return 0, err
	}
	if all.find(func(c Config) bool { return c.Trial }) != nil {
		return 0, describe(req.Location, errTrial)
	}
	var hides atomic.Bool
	var refusal atomic.Pointer[error]
	client := bucket.New(req.Location, req.Credentials, bucket.Options{Transport: t.o.Transport, Hides: &hides, Refusal: &refusal})
	defer client.Close()
	c, err := t.prepare(ctx, leader, client, ca, all, req)
	if err != nil {
		return 0, describe(req.Location, err)
	}
	added, err := meta.Do(ctx, leader, &meta.AddBucket{Key: c.ID})
	if err != nil {
		return 0, err
	}
	c.Store = added.Store.ID
	if err := t.takeBack(ctx, leader, client.WithGaps(c.Gaps), all, &c); err != nil {
		return 0, describe(req.Location, err)
	}
	err = setting.UpdateJSON(ctx, leader, configSetting, func(all *Configs) {
		if old := all.find(func(old Config) bool { return old.ID == c.ID }); old != nil {
			*old = c
		} else {
			*all = append(*all, c)
		}
	})
	if err != nil {
		return 0, err
	}
	e := t.entry(c.Store)
	e.meter.Add(client.Usage())
	e.hides.Store(hides.Load())
	e.refusal.Store(refusal.Load())
	e.reviewed.Store(new(time.Now()))
	e.failure.Store(nil)
	e.disowned.Store(nil)
	_, err = t.connect(ctx, e)
	return c.Store, err
}

// prepare checks the request and the bucket, writes the marker, and returns the new settings.
func (t *Table) prepare(ctx context.Context, leader meta.Doer, client *bucket.Client, ca *cluster.CA, all Configs, req api.BucketRequest) (c Config, err error) {
	vault, err := ca.Vault()
	if err != nil {
		return c, err
	}
	mine, err := incarnation(ctx, leader)
	if err != nil {
		return c, err
	}
	if client, err = all.resume(ctx, client); err != nil {
		return c, err
	}
	if c, err = identify(ctx, client, ca.Cluster(), mine, all); err != nil {
		return c, err
	}
	if c.Overtaken { // the new mark stops the other copy, if that still runs
		c.Overtaken, c.Owner = false, rand.Text()
	}
	s := secrets{Key: make([]byte, 32), Plain: req.Plain}
	rand.Read(s.Key)
	if c.Secrets != nil {
		s = secrets{}
		if err := vault.Open(purpose(c.ID), c.Secrets, &s); err != nil {
			return c, err
		}
	}
	if req.Plain && !s.Plain {
		return c, errors.New("it is encrypted, and that cannot be changed; add another prefix and move the files with a policy")
	}
	if err := t.noteMove(ctx, &c, &s, req.Location); err != nil {
		return c, err
	}
	if c.Location != req.Location {
		c.Lock = Lock{}
	}
	c.ReadOnly, c.Gaps = false, client.Gaps()
	c.Name, c.Location, c.Plain = cmp.Or(req.Name, c.Name, req.Location.Bucket), req.Location, s.Plain
	c.Prices, s.Credentials = cmp.Or(req.Prices, c.Prices, req.UsualPrices), req.Credentials
	if req.ReadBack != nil {
		c.NoReadBack = !*req.ReadBack
	}
	if err := all.admit(&c); err != nil {
		return c, err
	}
	if c.Secrets, err = vault.Seal(purpose(c.ID), s); err != nil {
		return c, err
	}
	if err := client.Probe(ctx, "probe-add"); err != nil {
		return c, err
	}
	if err := t.noteLostMarker(ctx, leader, client, &c); err != nil {
		return c, err
	}
	m, err := newMarker(ca, &c, mine, s)
	if err != nil {
		return c, err
	}
	if err := m.refresh(ctx, client); err != nil {
		return c, err
	}
	err = t.reviewAdded(ctx, leader, client, &c)
	return c, err
}

// noteMove records where a bucket was before it moved to a copy at another location. A former
// location that does not answer is given up.
func (t *Table) noteMove(ctx context.Context, c *Config, s *secrets, to bucket.Location) error {
	answers := func(l bucket.Location, keys bucket.Credentials) bool {
		ctx, cancel := context.WithTimeout(ctx, formerTimeout)
		defer cancel()
		client := bucket.New(l, keys, bucket.Options{Transport: t.o.Transport})
		defer client.Close()
		_, err := client.List(ctx, bucket.Query{Limit: 1})
		return err == nil
	}
	if c.Former != nil && (*c.Former == to || !answers(*c.Former, s.Former)) {
		c.Former, s.Former = nil, bucket.Credentials{}
	}
	switch {
	case c.Store == 0 || c.Location == to || !answers(c.Location, s.Credentials):
	case c.Former != nil:
		return fmt.Errorf("the store is still moving from %s; try again when honeyant status shows that it has finished", c.Former)
	default:
		c.Former, s.Former = new(c.Location), s.Credentials
		c.FormerGaps = c.Gaps
	}
	return nil
}

// identify returns what is known of a location: its settings, the keys in its marker, or a new ID.
// A bucket that changes hands gets a new owner's mark.
func identify(ctx context.Context, client *bucket.Client, colony string, incarnation uint32, all Configs) (Config, error) {
	m, err := readMarker(ctx, client)
	if err == nil {
		if m.Cluster != colony {
			return Config{}, errors.New("it belongs to another colony; choose another prefix, or bring that colony back with honeyant backup restore --from")
		}
		c := *cmp.Or(all.find(func(c Config) bool { return c.ID == m.ID }), &Config{ID: m.ID, Secrets: m.Secrets})
		if c.Taken = false; c.Store == 0 || !m.ownedBy(&c, incarnation) {
			c.Owner = rand.Text()
		}
		return c, nil
	}
	if !objects.Damaged(err) {
		return Config{}, err
	}
	if c := all.find(func(c Config) bool { return c.Location == client.Location() }); c != nil {
		if c.Taken {
			c.Taken, c.Owner = false, rand.Text()
		}
		return *c, nil // it has lost its marker
	}
	return Config{ID: rand.Text()}, checkEmpty(ctx, client)
}

// checkEmpty fails if a location holds anything but probes.
func checkEmpty(ctx context.Context, client *bucket.Client) error {
	for q := (bucket.Query{Limit: 10}); ; {
		page, err := client.List(ctx, q)
		for _, o := range page.Objects {
			if o.Key != "" && !strings.HasPrefix(o.Key, "probe-") {
				return fmt.Errorf("it is not empty; choose an unused prefix, such as %s/honeyant", client.Location())
			}
		}
		q.Token = page.Next
		if err != nil || q.Token == "" {
			return err
		}
	}
}

// admit checks that c can stand beside the other buckets.
func (all Configs) admit(c *Config) error {
	_, notID := honeyant.ParseStoreID(c.Name)
	switch {
	case !validName.MatchString(c.Name) || utf8.RuneCountInString(c.Name) > maxName || notID == nil || strings.EqualFold(c.Name, "off"):
		return fmt.Errorf("%q cannot name a bucket in a policy; choose one word, such as --name archive", c.Name)
	case all.find(func(other Config) bool { return other.ID != c.ID && strings.EqualFold(other.Name, c.Name) }) != nil:
		return fmt.Errorf("another bucket is called %s; choose a name with --name", c.Name)
	case c.Store == 0 && len(all) >= limit.Buckets.Max:
		return limit.Buckets.Refusal("")
	}
	return nil
}
