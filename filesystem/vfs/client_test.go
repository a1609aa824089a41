package vfs

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

func TestClient(t *testing.T) {
	// failing makes the leader refuse the first two operations.
	failing := func(p *parts, kind honeyant.Kind) {
		p.answer = func(meta.Op) (meta.Reply, error) {
			if len(p.ops) <= 2 {
				return nil, honeyant.E("", kind, "", nil)
			}
			return nil, nil
		}
	}
	withParts(t, "repeats a read under a new leader", func(t *testing.T, p *parts) {
		failing(p, honeyant.NotLeader)
		if _, err := ask(t.Context(), p.inodes.client, "read", &meta.GetPolicy{Ino: 7}); err != nil || len(p.ops) != 3 {
			t.Errorf("%v after %d attempts", err, len(p.ops))
		}
	})
	withParts(t, "never repeats a change", func(t *testing.T, p *parts) {
		failing(p, honeyant.NotLeader)
		if _, err := ask(t.Context(), p.inodes.client, "change", &meta.SetAttr{Ino: 7}); !errors.Is(err, honeyant.Unavailable) || len(p.ops) != 1 {
			t.Errorf("%v after %d attempts", err, len(p.ops))
		}
	})
	withParts(t, "gives up at the deadline", func(t *testing.T, p *parts) {
		p.answer = func(meta.Op) (meta.Reply, error) { return nil, honeyant.E("", honeyant.NotLeader, "", nil) }
		began := time.Now()
		_, err := ask(t.Context(), p.inodes.client, "read", &meta.GetPolicy{Ino: 7})
		if took := time.Since(began); !errors.Is(err, honeyant.Unavailable) || took != p.o.Deadline {
			t.Errorf("%v after %v", err, took)
		}
	})
	withParts(t, "refuses a change whose locks belong to an ended session", func(t *testing.T, p *parts) {
		ctx := context.WithValue(t.Context(), sessionKey{}, p.ID()+1)
		if _, err := ask(ctx, p.inodes.client, "change", &meta.SetAttr{Ino: 7}); !errors.Is(err, errSessionOver) || len(p.ops) != 0 {
			t.Errorf("%v after %d attempts", err, len(p.ops))
		}
	})
}

func TestInodeTable(t *testing.T) {
	withParts(t, "keeps an inode until its last release", func(t *testing.T, p *parts) {
		first, _, again := p.inodes.hold(9), p.inodes.hold(8), p.inodes.peek(9)
		if all := p.inodes.all(); again != first || len(all) != 2 || slices.Index(all, first) != 1 {
			t.Fatalf("the table has %v", all)
		}
		if first.release(); p.inodes.byIno[9] == nil {
			t.Error("it is gone while in use")
		}
		if again.release(); p.inodes.peek(9) != nil {
			t.Error("it stays after the last release")
		}
	})
	withParts(t, "ignores a late reply, and lets attributes age", func(t *testing.T, p *parts) {
		in := p.inodes.hold(9)
		in.learn(honeyant.Attr{Version: 5, Size: 50}, time.Now())
		in.learn(honeyant.Attr{Version: 4, Size: 40}, time.Now())
		if !in.fresh() || in.size() != 50 {
			t.Errorf("fresh %v, size %d", in.fresh(), in.size())
		}
		if time.Sleep(p.o.FlushInterval); in.fresh() {
			t.Error("it is still fresh without a lease")
		}
	})
}
