package handlers

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

func TestWhyShowsWhichCopyIsDown(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("a", vfstest.Bytes(100_000, 1))
		in := &inspector{state: r, tracker: r.tracker, leases: r.colony.Leader, level: r.levelNow}
		ask := askOf(api.Methods{"file.read": api.Typed(in.readApplied), "lease.holders": api.Typed(in.leaseHolders)})
		wc := &whyCommands{self: 1, mounts: r.mounts, ask: ask, atLeader: atLeader{ask, r.levelNow}, known: r.colony.Map}
		got, err := wc.why(r.ctx, api.PathRequest{Path: "/mnt/a"})
		if err != nil || len(got.Chunks) != 1 || !strings.Contains(got.Sentences[0], "has all its copies") {
			r.t.Fatalf("got %+v, %v", got, err)
		}
		holder, _ := honeyant.ParseNodeID(got.Chunks[0].Replicas[0].Node)
		r.colony.SetDown(holder, true)
		got, err = wc.why(r.ctx, api.PathRequest{Path: "/mnt/a"})
		if err != nil || got.Chunks[0].Replicas[0].State != "down" || !strings.Contains(got.Sentences[0], "fewer copies") {
			r.t.Errorf("got %+v, %v", got, err)
		}
		_, err = wc.atLeader.Do(r.ctx, &meta.GetSetting{Name: "any"})
		wantError(r.t, err, honeyant.NotPermitted, "")
	})
}

func TestWhySaysWhenItHasSeenOnlyAPartOfAFile(t *testing.T) {
	withRig(t, func(r *rig) {
		r.put("a", vfstest.Bytes(honeyant.ChunkSize+100_000, 1))
		in := &inspector{state: r, tracker: r.tracker, leases: r.colony.Leader, level: r.levelNow}
		ask := askOf(api.Methods{"lease.holders": api.Typed(in.leaseHolders)})
		wc := &whyCommands{self: 1, mounts: r.mounts, ask: ask, atLeader: slowChunks{applied{r}}, known: r.colony.Map}
		got, err := wc.why(r.ctx, api.PathRequest{Path: "/mnt/a"})
		if err != nil || len(got.Chunks) != 1 || got.Holes != 0 || !strings.Contains(got.Sentences[0], "about its first") {
			r.t.Errorf("got %+v, %v", got, err)
		}
	})
}

// slowChunks takes all the time of `why` for one chunk.
type slowChunks struct{ meta.Doer }

func (s slowChunks) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	if _, ok := op.(*meta.GetChunk); ok {
		time.Sleep(whyTime + 1)
	}
	return s.Doer.Do(ctx, op)
}
