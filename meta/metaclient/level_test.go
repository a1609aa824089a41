package metaclient_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// The servers of these tests have not heard of any level, like a node that has just begun to lead.
func TestRepliesHaveTheLevelOfTheLeadersState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := founded(t)
		must(t, c.leaders[0].Direct(), &meta.PutSetting{Name: meta.SettingFeatureLevel, Value: []byte("4")})
		o := c.options()
		o.Level = func() wire.Level { return wire.Fourth }
		s := c.open(o)
		s.WatchExclusive(meta.ExclusiveHandler{Recall: func([]lease.OpenFile) {}, Held: func() []lease.ReclaimedFile { return nil }})
		s.Watch(func([]lease.OpenFile) {})
		for _, ok := s.ExclusiveEra(); !ok; _, ok = s.ExclusiveEra() {
			time.Sleep(time.Millisecond)
		}
		create := &meta.Make{Volume: 1, Parent: honeyant.RootIno, Name: "f", Mode: honeyant.ModeFile | 0o644, Open: true}
		r, _, err := s.DoLeased(t.Context(), create, meta.Want{Hold: true})
		if err != nil {
			t.Fatal(err)
		}
		if taken, counted := r.(*meta.EntryReply).Taken, c.leaders[0].Leases().Exclusive; taken == nil || !taken.Granted || counted != 1 {
			t.Errorf("the leader has granted %d leases, and the reply has %+v", counted, taken)
		}
	})
}
