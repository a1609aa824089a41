package meta_test

import (
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
	"github.com/honeyant/honeyant/meta/metatest"
)

// answer is poll for a session that accepts patches, and uses the given directories.
func (s *leaser) answer(inUse ...lease.OpenFile) lease.Recall {
	s.t.Helper()
	r, err := s.l.AnswerRecalls(s.t.Context(), s.id, s.term, lease.Ack{Seq: s.ack, Tells: true, InUse: inUse}, time.Millisecond)
	if err != nil {
		s.t.Fatal(err)
	}
	s.ack = r.Seq
	return r
}

func TestAPatchComesAfterItsNotice(t *testing.T) {
	root := []lease.OpenFile{file(honeyant.RootIno)}
	for _, inUse := range [][]lease.OpenFile{root, nil} {
		leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, r *metatest.Replicas, l *meta.Leader, _ func()) {
			raiseLevel(t, l, wire.Fourth)
			holder, commit := newLeaser(t, l), make(chan struct{})
			holder.answer()
			holder.mustRead(lookup("x"))
			r.SetBefore(func() { <-commit })
			changed := background(func() error { _, err := l.Direct().Do(t.Context(), create("x")); return err })
			wantOver(t, changed, false)
			if got := holder.answer(); len(got.Patches) != 1 || got.Patches[0].Complete || !slices.Equal(got.Files, root) {
				t.Errorf("the notice is %+v", got)
			}
			if got := holder.answer(inUse...); len(got.Patches) > 0 {
				t.Errorf("%+v came before the commit", got)
			}
			if granted, _ := holder.read(lookup("x")); granted {
				t.Error("a read that misses the change may be cached")
			}
			close(commit)
			wantOver(t, changed, true)
			got := holder.answer()
			if len(got.Patches) != len(inUse) || len(l.Holders(root[0])) != len(inUse) || len(got.Files) > 0 {
				t.Fatalf("%+v, holders %v", got, l.Holders(root[0]))
			}
			want := []lease.PatchedName{{Name: "x", Ino: inoOf(t, l, "x"), Type: honeyant.ModeFile}}
			for _, p := range got.Patches {
				if !p.Complete || !slices.Equal(p.Names, want) || p.Attr != mustDo(t, l.Direct(), lookup(".")).Attr {
					t.Errorf("the patch is %+v", p)
				}
			}
		})
	}
}

func TestNoPatchesBelowLevelFour(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		raiseLevel(t, l, wire.Third)
		holder := newLeaser(t, l)
		holder.answer()
		holder.mustRead(lookup("x"))
		changed := background(func() error { _, err := l.Direct().Do(t.Context(), create("x")); return err })
		wantOver(t, changed, false)
		if got := holder.answer(); len(got.Patches) > 0 || len(got.Files) != 1 {
			t.Errorf("%+v", got)
		}
		holder.answer()
		wantOver(t, changed, true)
	})
}

func TestDowngradeKeepsOnlyWhatTheLeaderHas(t *testing.T) {
	leaseRig(t, meta.LeaderOptions{}, func(t *testing.T, _ *metatest.Replicas, l *meta.Leader, _ func()) {
		never := mustDo(t, l.Direct(), lookup("f")).Attr
		s, d, e, _ := holderOfTwo(t, l)
		attr := func(ino honeyant.Ino) honeyant.Attr {
			r, err := l.Do(t.Context(), meta.Call{Session: s.id, Op: &meta.GetAttr{Volume: 1, Ino: ino}})
			if err != nil {
				t.Fatal(err)
			}
			return r.(*meta.AttrReply).Attr
		}
		refused := attr(e)
		refused.Version++ // as after a change that the leader has refused
		files := []lease.OpenFile{file(d), file(e), file(never.Ino)}
		grant, err := l.Downgrade(t.Context(), s.id, meta.Returned{Stamp: 99, Files: files, Keep: []honeyant.Attr{attr(d), refused, never}})
		if err != nil || grant.Term != s.term || !slices.Equal(grant.Except, files[1:]) {
			t.Errorf("%+v, %v", grant, err)
		}
		if got := l.Holders(file(d)); !slices.Equal(got, []lease.Holder{{Session: s.id}}) || l.Holders(file(e)) != nil {
			t.Errorf("holders %v and %v", got, l.Holders(file(e)))
		}
	})
}
