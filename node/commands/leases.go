package commands

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/meta"
)

const (
	// patience is the shortest wait for a lease that `status` reports.
	patience = time.Second
	// maxWaits is how many of them `status` lists.
	maxWaits = 3
	// maxPages is how much of a directory is searched for the name of one.
	maxPages = 16
	// silent is the shortest silence of a session that is reported. Sessions renew several times a
	// second.
	silent = time.Second
)

// holders lists who has leases on an inode, and recalls none.
func (n *Node) holders(ctx context.Context, ino honeyant.Ino) (list []admin.LeaseHolder, err error) {
	err = n.askAnyLeader(ctx, "lease.holders", admin.LeaseQuery{Ino: uint64(ino)}, &list)
	return list, err
}

// leaseHolders answers holders, at the leader.
func (n *Node) leaseHolders(_ context.Context, q admin.LeaseQuery) ([]admin.LeaseHolder, error) {
	name := n.holderNames()
	list := []admin.LeaseHolder{}
	for _, h := range n.Leader.Holders(meta.OpenFile{Volume: honeyant.MainVolume, Ino: honeyant.Ino(q.Ino)}) {
		list = append(list, name(h))
	}
	return list, nil
}

// holderNames maps sessions to their nodes.
func (n *Node) holderNames() func(meta.Holder) admin.LeaseHolder {
	sessions, m := map[honeyant.SessionID]meta.SessionStatus{}, n.Tracker.Map()
	for _, s := range n.Leader.Sessions() {
		sessions[s.ID] = s
	}
	return func(h meta.Holder) admin.LeaseHolder {
		s := sessions[h.Session]
		l := admin.LeaseHolder{Session: uint64(h.Session), Node: s.Node.String(), Exclusive: h.Exclusive, Recalled: h.Recalled,
			WaitedSeconds: h.Waited.Seconds(), SilentSeconds: s.Silence.Seconds()}
		if m != nil {
			one, _ := m.Node(s.Node)
			l.Name = one.Name
		}
		return l
	}
}

// leaseWaits lists the overdue recalls, the longest first. It runs on the leader.
func (n *Node) leaseWaits(ctx context.Context) (list []admin.LeaseWait) {
	name := n.holderNames()
	wanted := n.Leader.Wanted()
	slices.SortFunc(wanted, func(a, b meta.Wanted) int { return cmp.Compare(b.Waited, a.Waited) })
	for _, w := range wanted {
		if w.Waited < patience || len(list) == maxWaits {
			break
		}
		list = append(list, admin.LeaseWait{LeaseHolder: name(w.Holder), Ino: uint64(w.File.Ino), Path: n.wantedPath(ctx, w)})
	}
	return list
}

// wantedPath returns the path of a recalled inode, or "". Only directories know their parent, so a
// file is searched in the directory where it was looked up.
func (n *Node) wantedPath(ctx context.Context, w meta.Wanted) string {
	state := applied{n.State}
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
func waitSentence(w admin.LeaseWait, root string) string {
	what := fmt.Sprintf("inode %d", w.Ino)
	if w.Path != "" {
		what = path.Join("/", root, w.Path)
	}
	silence := ""
	if w.SilentSeconds >= silent.Seconds() {
		silence = fmt.Sprintf(", and has been silent for %.1f s", w.SilentSeconds)
	}
	return fmt.Sprintf("%s keeps others waiting for %s: it has not given it back for %.1f s%s.", nodeText(w.Node, w.Name), what, w.WaitedSeconds, silence)
}

// leaseSentences say who has leases on a file.
func leaseSentences(list []admin.LeaseHolder, self string) (out []string) {
	var sharing []string
	for _, l := range list {
		who := nodeText(l.Node, l.Name)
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

// nodeText names a node as people know it.
func nodeText(id, name string) string {
	if name == "" || name == id {
		return id
	}
	return fmt.Sprintf("%s (%s)", id, name)
}
