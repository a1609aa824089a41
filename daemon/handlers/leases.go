package handlers

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

const (
	// longWait is the shortest wait for a lease that `status` reports.
	longWait = time.Second
	// maxWaits is how many of them `status` lists.
	maxWaits = 3
	// maxPages is how much of a directory is searched for the name of one.
	maxPages = 16
	// silent is the shortest silence of a session that is reported. Sessions renew several times a
	// second.
	silent = time.Second
)

// inspector looks at files and their leases without recalling any. It runs on the leader.
type inspector struct {
	state   State
	tracker tracker
	leases  leaseTable
	level   func() wire.Level
}

// leaseHolders answers holders, at the leader.
func (in *inspector) leaseHolders(_ context.Context, q api.LeaseQuery) ([]api.LeaseHolder, error) {
	name := in.holderNames()
	list := []api.LeaseHolder{}
	for _, h := range in.leases.Holders(lease.OpenFile{Volume: honeyant.MainVolume, Ino: honeyant.Ino(q.Ino)}) {
		list = append(list, name(h))
	}
	return list, nil
}

// holderNames maps sessions to their nodes.
func (in *inspector) holderNames() func(lease.Holder) api.LeaseHolder {
	sessions, m := map[honeyant.SessionID]meta.SessionStatus{}, in.tracker.Map()
	for _, s := range in.leases.Sessions() {
		sessions[s.ID] = s
	}
	return func(h lease.Holder) api.LeaseHolder {
		s := sessions[h.Session]
		l := api.LeaseHolder{Session: uint64(h.Session), Node: s.Node.String(), Exclusive: h.Exclusive, Recalled: h.Recalled,
			WaitedSeconds: h.Waited.Seconds(), SilentSeconds: s.Silence.Seconds()}
		if m != nil {
			one, _ := m.Node(s.Node)
			l.Name = one.Name
		}
		return l
	}
}

// leaseWaits lists the overdue recalls, the longest first. It runs on the leader.
func (in *inspector) leaseWaits(ctx context.Context) (list []api.LeaseWait) {
	name := in.holderNames()
	wanted := in.leases.Wanted()
	slices.SortFunc(wanted, func(a, b lease.Wanted) int { return cmp.Compare(b.Waited, a.Waited) })
	for _, w := range wanted {
		if w.Waited < longWait || len(list) == maxWaits {
			break
		}
		list = append(list, api.LeaseWait{LeaseHolder: name(w.Holder), Ino: uint64(w.File.Ino), Path: in.wantedPath(ctx, w)})
	}
	return list
}

// wantedPath returns the path of a recalled inode, or "". Only directories know their parent, so a
// file is searched in the directory where it was looked up.
func (in *inspector) wantedPath(ctx context.Context, w lease.Wanted) string {
	state := applied{in.state}
	if r, err := meta.Do(ctx, state, &meta.Path{Volume: w.File.Volume, Ino: w.File.Ino}); err == nil {
		return r.Path
	}
	above, err := meta.Do(ctx, state, &meta.Path{Volume: w.File.Volume, Ino: w.Via})
	list := &meta.ReadDir{Volume: w.File.Volume, Dir: w.Via}
	for page := 0; err == nil && page < maxPages; page++ {
		var r *meta.ReadDirReply
		if r, err = meta.Do(ctx, state, list); err != nil || len(r.Entries) == 0 {
			break
		}
		for _, e := range r.Entries {
			if e.Ino == w.File.Ino {
				return path.Join(above.Path, e.Name)
			}
			list.Cookie, list.After = e.Cookie, e.Name
		}
	}
	return ""
}

// waitSentence says who keeps others waiting. root is where the volume is mounted here, empty if it
// is not.
func waitSentence(w api.LeaseWait, root string) string {
	what := fmt.Sprintf("inode %d", w.Ino)
	if w.Path != "" {
		what = path.Join("/", root, w.Path)
	}
	silence := ""
	if w.SilentSeconds >= silent.Seconds() {
		silence = fmt.Sprintf(", and has been silent for %.1f s", w.SilentSeconds)
	}
	return fmt.Sprintf("%s keeps others waiting for %s: it has not given it back for %.1f s%s.", human.Machine(w.Node, w.Name), what, w.WaitedSeconds, silence)
}

// leaseSentences say who has leases on a file.
func leaseSentences(list []api.LeaseHolder, self string) (out []string) {
	var sharing []string
	for _, l := range list {
		who := human.Machine(l.Node, l.Name)
		switch {
		case l.Exclusive && l.Node == self:
			out = append(out, "This machine holds an exclusive lease on it.")
		case l.Exclusive:
			out = append(out, who+" holds an exclusive lease on it, so its last second of changes may not be shown.")
		default:
			sharing = append(sharing, who)
		}
	}
	switch last := len(sharing) - 1; {
	case last == 0:
		out = append(out, sharing[0]+" has it cached under a shared lease.")
	case last > 0:
		out = append(out, strings.Join(sharing[:last], ", ")+" and "+sharing[last]+" have it cached under shared leases.")
	}
	return out
}

// readApplied answers atLeader.
func (in *inspector) readApplied(ctx context.Context, req ReadRequest) ([]byte, error) {
	op, err := meta.DecodeOp(req.Op)
	if err != nil {
		return nil, err
	}
	switch op.(type) {
	case *meta.Lookup, *meta.GetAttr, *meta.GetPolicy, *meta.Extents, *meta.GetChunk:
	default:
		return nil, honeyant.E("node.readApplied", honeyant.NotPermitted, op.Code().String(), nil)
	}
	reply, err := applied{in.state}.Do(ctx, op)
	if err != nil {
		return nil, err
	}
	return in.level().Encode(reply.Fields)
}
