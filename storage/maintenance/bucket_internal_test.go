package maintenance

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/objects"
)

type ownership struct {
	BucketStores
	err error
}

func (o *ownership) Owned(context.Context, honeyant.StoreID) error { return o.err }

func TestOlderObjectsAreHeldForADayOfOwnership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		owner := &ownership{}
		m := &honeyant.Map{Incarnation: 2, Stores: []honeyant.Store{{ID: 1, Node: honeyant.BucketNode(1)}}}
		c := &collector{s: &Service{o: Options{Buckets: owner, Quarantine: day, Map: func() *honeyant.Map { return m }}}, buckets: map[honeyant.StoreID]*garbage{}}
		c.s.pastAudit = &PastAuditor{s: c.s}
		a := &audit{m: m, store: 1}
		expect := func(when string, after time.Duration, held bool) {
			time.Sleep(after)
			if _ = c.prove(t.Context(), a); a.held(objects.Name{ID: honeyant.NewChunkID(1, 1, 1)}) != held {
				t.Errorf("%s: held is %v", when, !held)
			}
		}
		expect("at the start", 0, true)
		expect("without a confirmation", 2*day, true)
		a.confirmed = 2
		c.auditSoon()
		expect("at the confirmation", 0, true)
		expect("within the day", day-time.Second, true)
		expect("after it", time.Second, false)
		owner.err = honeyant.Conflict
		expect("under another owner", day, true)
		owner.err = nil
		expect("taken back", day, true)
		expect("a day later", day, false)
	})
}
