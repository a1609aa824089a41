package registrar

import (
	"context"
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/kv/kvtest"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// reader answers the reads of a leader from a database.
type reader struct{ kv.Reader }

func (r reader) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	reply, _, err := meta.Eval(r.Reader, meta.Env{Level: wire.Newest}, op)
	return reply, err
}

// A restore on a machine that never had the authority's key goes on without it. Status reads the
// lists, and must still work there.
func TestAColonyWithoutItsKeys(t *testing.T) {
	db := kvtest.NewMem()
	key := registry.Users + "anna"
	if err := db.Apply(kv.BatchOf([]kv.Change{{Key: meta.SettingKey(registry.SettingPrefix + key), Value: []byte("sealed")}})); err != nil {
		t.Fatal(err)
	}
	s := &Store{Leader: reader{db}, View: func() kv.Reader { return db }}
	if page, err := s.List(t.Context(), registry.Query{Prefix: registry.Sites}); err != nil || len(page.Entries) > 0 {
		t.Errorf("a list of nothing: %+v, %v", page, err)
	}
	_, list := s.List(t.Context(), registry.Query{Prefix: registry.Users})
	_, get := s.Get(t.Context(), registry.Query{Key: key})
	for _, err := range []error{list, get} {
		if !errors.Is(err, honeyant.Corrupt) || errors.Is(err, honeyant.NotExist) {
			t.Errorf("an entry that cannot be opened: %v", err)
		}
	}
}
