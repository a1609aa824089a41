package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

// The list must fit into one setting, whatever the size of the metadata. So the chunk references of
// a large backup are in settings of their own, its pages. Pages are written before the list names
// them, and deleted only when it no longer does.
const (
	pagePrefix = setting + "."
	pageRefs   = 200 // they fit into a setting with the most replicas that a chunk can have
	listedRefs = 4   // up to so many stay in the list, while it is at most half full
)

func pageName(number uint32, page int) string {
	return fmt.Sprintf("%s%d.%d", pagePrefix, number, page)
}

func pageFields(refs *[]honeyant.ChunkRef) func(*wire.Codec) {
	return func(c *wire.Codec) { wire.Slice(c, refs, pageRefs, wire.ChunkRef) }
}

// paging is what the list says in place of a backup's references.
type paging struct {
	chunks int                // 0: the backup has no pages
	whole  []honeyant.StoreID // those that hold all chunks
}

func (p *paging) fields(c *wire.Codec) {
	chunks := uint32(p.chunks)
	wire.Uint(c, &chunks)
	if chunks > maxParts+1 {
		c.Failf("a backup of %d chunks", chunks)
		return
	}
	p.chunks = int(chunks)
	wire.Slice(c, &p.whole, 1000, func(c *wire.Codec, s *honeyant.StoreID) { wire.Uint(c, s) })
}

// Chunks is how many chunks the backup has, with its manifest.
func (k *Kept) Chunks() int { return max(k.paged.chunks, len(k.Refs)) }

// spill writes the pages of the backups that are too large for the list.
func (l *List) spill(ctx context.Context, d meta.Doer) error {
	crowded := len(wire.Marshal(l.fields)) > limit.MaxSetting/2
	for _, k := range l.entries() {
		if k.paged.chunks > 0 || len(k.Refs) <= listedRefs && !crowded {
			continue
		}
		for i, refs := range slices.Collect(slices.Chunk(k.Refs, pageRefs)) {
			page, err := wire.Encode(pageFields(&refs))
			if err != nil {
				return err
			}
			if _, err := meta.Do(ctx, d, &meta.PutSetting{Name: pageName(k.Number, i), Value: page}); err != nil {
				return err
			}
		}
		k.paged = paging{len(k.Refs), k.holders()}
	}
	return nil
}

// refReader finds the references of one backup, and keeps one page of them.
type refReader struct {
	d    meta.Doer
	k    *Kept
	page []honeyant.ChunkRef
	at   int
}

var errNoPage = errors.New("the places of its chunks are missing")

// get returns the reference of the manifest (0) or of a part.
func (r *refReader) get(ctx context.Context, part int) (none honeyant.ChunkRef, _ error) {
	fail := func(err error) (honeyant.ChunkRef, error) {
		return none, honeyant.E("backup.Load", honeyant.Corrupt, fmt.Sprintf("backup %d", r.k.Number), err)
	}
	switch page := part / pageRefs; {
	case part >= r.k.Chunks():
		return fail(fmt.Errorf("no part %d", part))
	case len(r.k.Refs) > 0:
		return r.k.Refs[part], nil
	case r.page == nil || r.at != page:
		stored, err := meta.Do(ctx, r.d, &meta.GetSetting{Name: pageName(r.k.Number, page)})
		if err != nil {
			return none, err
		}
		r.page = nil
		r.at = page
		if wire.Unmarshal(stored.Value, pageFields(&r.page)) != nil {
			r.page = nil
		}
	}
	if i := part % pageRefs; i < len(r.page) && r.page[i].ID == chunkID(r.k.Holds.Incarnation, r.k.Number, part) {
		return r.page[i], nil
	}
	return fail(errNoPage)
}

// fill reads all pages.
func (l *List) fill(ctx context.Context, d meta.Doer) error {
	for _, k := range l.entries() {
		r := refReader{d: d, k: k}
		refs := make([]honeyant.ChunkRef, k.Chunks())
		for i := range refs {
			var err error
			if refs[i], err = r.get(ctx, i); err != nil {
				return err
			}
		}
		k.Refs = refs
	}
	return nil
}

// dropPages deletes the pages of a backup that is not listed any more.
func dropPages(ctx context.Context, d meta.Doer, k *Kept) error {
	for page := 0; page*pageRefs < k.paged.chunks; page++ {
		if _, err := meta.Do(ctx, d, &meta.PutSetting{Name: pageName(k.Number, page)}); err != nil {
			return err
		}
	}
	return nil
}

// sweep deletes the pages that a crash has left in a state, and that the list does not name.
func (l *List) sweep(ctx context.Context, d meta.Doer, state kv.Reader) error {
	named := map[string]bool{}
	for _, k := range l.entries() {
		for page := 0; page*pageRefs < k.paged.chunks; page++ {
			named[pageName(k.Number, page)] = true
		}
	}
	var left []string
	prefix := meta.SettingKey(pagePrefix)
	err := state.Scan(prefix, kv.PrefixEnd(prefix), func(key, _ []byte) bool {
		if name := pagePrefix + string(key[len(prefix):]); !named[name] {
			left = append(left, name)
		}
		return true
	})
	for _, name := range left {
		if err == nil {
			_, err = meta.Do(ctx, d, &meta.PutSetting{Name: name})
		}
	}
	return err
}
