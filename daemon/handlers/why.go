package handlers

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

const (
	// These bound how much of a file `why` looks at. Each chunk costs a round trip to the leader.
	maxWhyExtents = 100_000
	maxWhyChunks  = 20_000
	whyTime       = 20 * time.Second
	// publishDeadline bounds how long `why` waits until the leader knows what this node has
	// changed.
	publishDeadline = 2 * time.Second
	// newsDeadline bounds the wait for a name that another node may not have flushed yet.
	newsDeadline = 1500 * time.Millisecond
)

// whyCommands explain where a file is stored and who holds it.
type whyCommands struct {
	self     honeyant.NodeID
	mounts   Mounts
	ask      askFunc
	atLeader meta.Doer
	known    func() *honeyant.Map // this node's newest map
	owners   *ownerCommands
}

// why explains a path below a mount of this node.
func (wc *whyCommands) why(ctx context.Context, req api.PathRequest) (api.WhyReport, error) {
	at := path.Clean(req.Path)
	rel, err := wc.mounts.Locate(at)
	if err != nil {
		return api.WhyReport{}, err
	}
	return wc.explain(ctx, strings.TrimSuffix(at, rel), parse.UnescapePath(rel))
}

// whyFile explains a path below the root of the volume.
func (wc *whyCommands) whyFile(ctx context.Context, req api.PathRequest) (api.WhyReport, error) {
	return wc.explain(ctx, "/", req.Path)
}

// explain recalls no lease, so that it neither changes what it examines nor waits for a stuck node.
// root is the mount point.
func (wc *whyCommands) explain(ctx context.Context, root, rel string) (api.WhyReport, error) {
	told := wc.publish(ctx, honeyant.RootIno)
	trail, err := wc.seek(ctx, rel)
	if err != nil {
		return api.WhyReport{}, err
	}
	attr := trail[len(trail)-1].attr
	if told && attr.IsFile() {
		told = wc.publish(ctx, attr.Ino)
		if attr, err = wc.attrAtLeader(ctx, attr.Ino); err != nil {
			return api.WhyReport{}, err
		}
	}
	r := api.WhyReport{Path: path.Join(root, rel), Ino: uint64(attr.Ino), Type: typeName(attr.Mode), SizeBytes: attr.Size, Chunks: []api.WhyChunk{}}
	for _, s := range trail { // who waits for a directory above has not come to it yet
		if r.Leases, err = wc.holders(ctx, s.attr.Ino); err != nil {
			return r, err
		}
		for _, h := range r.Leases {
			if h.WaitedSeconds > 0 {
				r.Waits = append(r.Waits, api.LeaseWait{LeaseHolder: h, Ino: uint64(s.attr.Ino), Path: s.path})
			}
		}
	}
	policy, err := meta.Do(ctx, wc.atLeader, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: attr.Ino})
	if err != nil {
		return r, err
	}
	policies := append([]honeyant.Policy{policy.Policy}, policy.Also...)
	r.Policy = policyText(wc.known(), policies)
	if attr.IsFile() {
		if seen, err := wc.whyChunks(ctx, &r, attr); err != nil {
			return r, err
		} else if seen < attr.Size {
			r.Sentences = []string{fmt.Sprintf("It is too large to look at whole. What follows is about its first %s; `honeyant fsck` checks all of it.", human.Size(int64(seen)))}
		}
	}
	r.Sentences = slices.Concat(r.Sentences, whySentences(&r, wc.known(), policies), leaseSentences(r.Leases, wc.self.String()))
	if attr.Tree != 0 {
		if err := wc.owners.explain(ctx, &r, root, rel); err != nil {
			return r, err
		}
	}
	if attr.Ino.InSnapshot() {
		r.Sentences = append(r.Sentences, "It belongs to a snapshot: nobody can change it, and what only snapshots hold takes space until the last of them is removed (honeyant snapshot ls).")
	}
	for _, w := range r.Waits {
		r.Sentences = append(r.Sentences, waitSentence(w, root))
	}
	if !told {
		r.Sentences = append(r.Sentences, "This machine's latest changes did not reach the leader in time and are not shown.")
	}
	return r, nil
}

// publish flushes an inode's data and the journal, and reports whether that finished in time.
func (wc *whyCommands) publish(ctx context.Context, ino honeyant.Ino) bool {
	ctx, cancel := context.WithTimeout(ctx, publishDeadline)
	defer cancel()
	v, err := wc.mounts.Use(ctx)
	return err == nil && v.Publish(ctx, ino) == nil
}

// step is an inode on the way from the root of the volume to a path.
type step struct {
	attr honeyant.Attr
	path string
}

// seek finds a path as the leader knows it, with all directories above. Names that another node has
// made in a directory of its own come within a second.
func (wc *whyCommands) seek(ctx context.Context, rel string) ([]step, error) {
	for end := time.Now().Add(newsDeadline); ; {
		trail, err := wc.walkAtLeader(ctx, rel)
		if !errors.Is(err, honeyant.NotExist) {
			return trail, err
		}
		last := trail[len(trail)-1]
		who := wc.aloneWith(ctx, last.attr.Ino)
		if who == "" {
			return nil, honeyant.E("node.Why", honeyant.NotExist, rel, nil)
		}
		if time.Now().After(end) {
			return nil, honeyant.E("node.Why", honeyant.NotExist, rel, fmt.Errorf("the leader knows no such name; %s holds the directory and may have unflushed changes", who))
		}
		select {
		case <-ctx.Done():
		case <-time.After(newsDeadline / 10):
		}
	}
}

// walkAtLeader is seek without waiting. On an error it returns the steps so far.
func (wc *whyCommands) walkAtLeader(ctx context.Context, rel string) ([]step, error) {
	attr, err := wc.attrAtLeader(ctx, honeyant.RootIno)
	trail := []step{{attr, "/"}}
	for _, name := range strings.Split(rel, "/") {
		if err != nil {
			return trail, err
		}
		if name == "" {
			continue
		}
		if meta.ShowsBucket(attr.Ino) {
			return trail, errLinked(rel)
		}
		var r *meta.EntryReply
		if r, err = meta.Do(ctx, wc.atLeader, &meta.Lookup{Volume: honeyant.MainVolume, Parent: attr.Ino, Name: name}); err == nil {
			attr = r.Attr
			trail = append(trail, step{attr, path.Join(trail[len(trail)-1].path, name)})
		}
	}
	return trail, err
}

// aloneWith names the other node that holds an inode exclusively, empty if there is none.
func (wc *whyCommands) aloneWith(ctx context.Context, ino honeyant.Ino) string {
	list, err := wc.holders(ctx, ino)
	if err == nil && len(list) > 0 && list[0].Exclusive && list[0].Node != wc.self.String() {
		return human.Machine(list[0].Node, list[0].Name)
	}
	return ""
}

func (wc *whyCommands) attrAtLeader(ctx context.Context, ino honeyant.Ino) (honeyant.Attr, error) {
	r, err := meta.Do(ctx, wc.atLeader, &meta.GetAttr{Volume: honeyant.MainVolume, Ino: ino})
	if err != nil {
		return honeyant.Attr{}, err
	}
	return r.Attr, nil
}

// atLeader reads the leader's applied state without recalling leases, so it misses unflushed
// changes.
type atLeader struct {
	ask   askFunc
	level func() wire.Level
}

// Do implements meta.Doer, within leaderDeadline.
func (a atLeader) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	var raw []byte
	if err := FileReadMethod.Call(ctx, a.ask.patiently, ReadRequest{Op: meta.EncodeOpAt(a.level(), op)}, &raw); err != nil {
		return nil, err
	}
	reply := meta.NewReply(op)
	return reply, wire.Receive(raw, reply.Fields)
}

// ReadRequest is an encoded operation of those that `why` needs.
type ReadRequest struct {
	Op []byte `json:"op"`
}

// whyChunks lists the chunks of a file and what is known of their copies. It returns up to which
// offset it has looked.
func (wc *whyCommands) whyChunks(ctx context.Context, r *api.WhyReport, attr honeyant.Attr) (until uint64, _ error) {
	index := map[honeyant.ChunkID]int{}
	covered, seen, began := uint64(0), 0, time.Now()
	m := wc.known()
	defer func() { r.Holes = until - min(until, covered) }()
	for offset := uint64(0); offset < attr.Size; {
		x, err := meta.Do(ctx, wc.atLeader, &meta.Extents{Volume: honeyant.MainVolume, Ino: attr.Ino, Offset: offset, Length: attr.Size - offset})
		if err != nil {
			return 0, err
		}
		for _, e := range x.Extents {
			if seen++; seen > maxWhyExtents || len(r.Chunks) == maxWhyChunks || time.Since(began) > whyTime {
				return e.Offset, nil
			}
			covered += uint64(e.Length)
			if e.Chunk.IsZero() {
				r.Inline += uint64(e.Length)
				continue
			}
			if i, ok := index[e.Chunk]; ok {
				r.Chunks[i].Extents++
				continue
			}
			one, err := wc.whyChunk(ctx, m, e.Chunk)
			if err != nil {
				return 0, err
			}
			index[e.Chunk] = len(r.Chunks)
			r.Chunks = append(r.Chunks, one)
		}
		if x.Until <= offset {
			break
		}
		offset = x.Until
	}
	return attr.Size, nil
}

func (wc *whyCommands) whyChunk(ctx context.Context, m *honeyant.Map, id honeyant.ChunkID) (api.WhyChunk, error) {
	c, err := meta.Do(ctx, wc.atLeader, &meta.GetChunk{Volume: honeyant.MainVolume, Chunk: id})
	if err != nil {
		return api.WhyChunk{}, err
	}
	one := api.WhyChunk{ID: id.String(), Bytes: c.Chunk.Sum.Length, Extents: 1, Cold: c.Chunk.Cold && c.Chunk.Policy.Tier != 0}
	for _, rep := range c.Chunk.Replicas {
		s, known := m.Store(rep.Store)
		state := "ok"
		switch {
		case rep.Dropping:
			state = "being dropped"
		case rep.Bad:
			state = "bad"
		case !known || s.State == honeyant.StoreRemoved || s.Missing():
			state = "missing"
		case !m.StoreUp(rep.Store):
			state = "down"
		}
		one.Replicas = append(one.Replicas, api.WhyReplica{Store: rep.Store.String(), Node: s.Node.String(), Generation: uint64(rep.Generation), State: state})
	}
	return one, nil
}

// policyText describes the policies of a file's names.
func policyText(m *honeyant.Map, policies []honeyant.Policy) string {
	var all []string
	for _, p := range policies {
		text := fmt.Sprintf("copies=%d placement=%s", p.On(m).Copies, p.Placement)
		if p.Bucket != 0 {
			text += " bucket=" + p.Bucket.String()
		}
		if !p.Far.IsZero() {
			text += " far=" + farText(p.Far, nil)
		}
		all = append(all, text)
	}
	return strings.Join(all, " and ")
}

// satisfies reports whether a chunk has the copies that a policy asks for, where it asks for them.
func satisfies(m *honeyant.Map, c *api.WhyChunk, p honeyant.Policy) bool {
	nodes, inBucket := map[honeyant.NodeID]bool{}, p.Bucket == 0
	for _, s := range m.Stores {
		if p.Allows(&s) && slices.ContainsFunc(c.Replicas, func(r api.WhyReplica) bool { return r.State == "ok" && r.Store == s.ID.String() }) {
			nodes[s.Node], inBucket = true, inBucket || s.ID == p.Bucket
		}
	}
	return inBucket && len(nodes) >= p.On(m).Copies
}

// whySentences says what the table means.
func whySentences(r *api.WhyReport, m *honeyant.Map, policies []honeyant.Policy) []string {
	var out []string
	if r.Type != "file" {
		return []string{"It is a " + r.Type + ": it lives in the metadata, on every voter. Policy: " + r.Policy + "."}
	}
	if r.Inline > 0 {
		out = append(out, fmt.Sprintf("%d bytes live with the metadata, on every voter.", r.Inline))
	}
	short, lost, cold, behind := 0, 0, 0, 0
	for _, c := range r.Chunks {
		ok := 0
		for _, rep := range c.Replicas {
			if rep.State == "ok" {
				ok++
			}
		}
		if ok == 0 {
			lost++
		} else if c.Cold {
			cold++
		} else if slices.ContainsFunc(policies, func(p honeyant.Policy) bool { return !satisfies(m, &c, p) }) {
			short++
		} else if slices.ContainsFunc(policies, func(p honeyant.Policy) bool { return lacksFarCopy(m, &c, p) }) {
			behind++
		}
	}
	switch all := len(r.Chunks); {
	case lost > 0:
		out = append(out, fmt.Sprintf("%s cannot be read now: no copy is on a machine that is up. `honeyant fsck` tells whether it is lost.", someChunks(lost, all)))
	case short == 1:
		out = append(out, fmt.Sprintf("%s has fewer copies than the policy wants (%s); `honeyant status` tells when that is healed.", someChunks(short, all), r.Policy))
	case short > 0:
		out = append(out, fmt.Sprintf("%s have fewer copies than the policy wants (%s); `honeyant status` tells when that is healed.", someChunks(short, all), r.Policy))
	case behind > 0:
		out = append(out, fmt.Sprintf("%s must still be copied to the far place (%s); `honeyant status` shows the lag.", someChunks(behind, all), r.Policy))
	case cold > 0:
		out = append(out, fmt.Sprintf("%s moved to the bucket because nobody was reading it. A read brings it back.", someChunks(cold, all)))
	case all == 1:
		out = append(out, fmt.Sprintf("Its one chunk has all its copies (%s).", r.Policy))
	case all > 0:
		out = append(out, fmt.Sprintf("All its %d chunks have their copies (%s).", all, r.Policy))
	}
	if r.Holes > 0 {
		out = append(out, fmt.Sprintf("%d bytes are holes, which read as zero and take no space.", r.Holes))
	}
	return out
}

// someChunks says n of all.
func someChunks(n, all int) string {
	if all == 1 {
		return "Its one chunk"
	}
	return fmt.Sprintf("%d of its %d chunks", n, all)
}

func typeName(mode uint32) string {
	switch mode & honeyant.ModeType {
	case honeyant.ModeDir:
		return "directory"
	case honeyant.ModeSymlink:
		return "symlink"
	case honeyant.ModeFile:
		return "file"
	case honeyant.ModeFifo:
		return "fifo"
	case honeyant.ModeSocket:
		return "socket"
	}
	return "device"
}

// holders lists who has leases on an inode, and recalls none.
func (wc *whyCommands) holders(ctx context.Context, ino honeyant.Ino) (list []api.LeaseHolder, err error) {
	err = api.LeaseHoldersMethod.Call(ctx, wc.ask.patiently, api.LeaseQuery{Ino: uint64(ino)}, &list)
	return list, err
}
