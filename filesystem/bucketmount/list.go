package bucketmount

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
)

// A listing is a chain of pages, each fetched when a reader gets to it. A refresh begins a new
// chain, so readers of the old one neither miss nor repeat an entry.
//
// A cookie is a page's number and a place in it. They fill its top 28 bits, which is all that FUSE
// hands back. Page numbers wrap around and are never 0.
const (
	placeBits   = 10
	cookieShift = 63 - 28
	lastPage    = 1<<(28-placeBits) - 1

	// keepPages is how long the pages of an old chain stay for slow readers.
	keepPages = time.Hour
)

func after(number uint32) uint32 { return number%lastPage + 1 }

func (v *view) readDir(ctx context.Context, dir inode, o *meta.ReadDir) (meta.Reply, error) {
	if !dir.isDir() {
		return nil, honeyant.E(op, honeyant.NotDir, dir.Key, nil)
	}
	var p *page
	var err error
	place := int(o.Cookie >> cookieShift & (1<<placeBits - 1)) // entries of the page that were seen
	if o.Cookie == 0 {
		p, err = v.firstPage(ctx, dir)
	} else {
		p, err = v.catalog.page(dir, uint32(o.Cookie>>cookieShift>>placeBits))
	}
	for ; err == nil && place >= len(p.Entries) && p.Token != ""; place = 0 {
		p, err = v.nextPage(ctx, dir, p)
	}
	if err != nil {
		return nil, err
	}
	end := min(len(p.Entries), place+int(cmp.Or(o.Limit, bucket.MaxPage)))
	r := &meta.ReadDirReply{Plus: o.Plus, EOF: end == len(p.Entries) && p.Token == ""}
	for ; place < end; place++ {
		l := p.Entries[place]
		e := meta.DirEntry{Name: l.Name, Ino: l.Ino, Type: l.Type, Cookie: (uint64(p.Number)<<placeBits | uint64(place+1)) << cookieShift}
		if o.Plus {
			in, err := v.catalog.inode(l.Ino)
			if err != nil {
				return nil, err
			}
			e.Attr = v.attr(in)
		}
		r.Entries = append(r.Entries, e)
	}
	return r, nil
}

func (v *view) firstPage(ctx context.Context, dir inode) (*page, error) {
	var d directory
	if err := v.catalog.read(func(tx *tx) { tx.get(dirKey(dir.Ino), &d) }); err != nil {
		return nil, err
	}
	if v.fresh(d.Listed) {
		return v.catalog.page(dir, d.Head)
	}
	return v.nextPage(ctx, dir, &page{Listed: time.Now().UnixNano()})
}

// nextPage returns the page after prev. A prev without a number begins a chain.
func (v *view) nextPage(ctx context.Context, dir inode, prev *page) (*page, error) {
	if prev.Next != 0 {
		return v.catalog.page(dir, prev.Next)
	}
	p := &page{Listed: prev.Listed, Asked: time.Now().UnixNano()}
	got, err := v.Client.List(ctx, bucket.Query{Prefix: dir.Key, Delimiter: "/", Token: prev.Token, Limit: bucket.MaxPage})
	if err != nil {
		return nil, bucketError(err)
	}
	if len(got.Objects)+len(got.Prefixes) >= 1<<placeBits || got.Next != "" && got.Next == prev.Token {
		return nil, honeyant.E(op, honeyant.Corrupt, dir.Key, errors.New("the server does not page its listings correctly"))
	}
	p.Token = got.Next
	return p, v.catalog.update(func(tx *tx) {
		tx.addEntries(dir, p, got)
		tx.addPage(dir, prev, p)
	})
}

// addEntries gives the objects and prefixes their inodes and names, by the same rules as probe.
func (tx *tx) addEntries(dir inode, p *page, got bucket.Page) {
	add := func(in inode, name string, kind uint32) {
		tx.addInode(&in)
		tx.put(entryKey(dir.Ino, name), &entry{in.Ino, p.Asked})
		p.Entries = append(p.Entries, listed{name, in.Ino, kind})
	}
	dirs := map[string]bool{}
	for _, prefix := range got.Prefixes {
		dirs[prefix] = true
	}
	for _, o := range got.Objects {
		part, ok := strings.CutPrefix(o.Key, dir.Key)
		switch {
		case !ok || part == "" || dirs[o.Key] || o.Size == 0 && dirs[o.Key+"/"]: // it marks a directory
		case strings.HasSuffix(part, "/"):
			got.Prefixes = append(got.Prefixes, o.Key)
		default:
			add(dir.child(o), nameOf(part), honeyant.ModeFile)
		}
	}
	for _, prefix := range got.Prefixes {
		part, ok := strings.CutPrefix(prefix, dir.Key)
		if !ok || part == "" {
			continue
		}
		name := nameOf(part)
		var e entry
		var other inode
		if tx.get(entryKey(dir.Ino, name), &e) && e.Asked >= p.Listed && tx.get(inodeKey(e.Ino), &other) && !other.isDir() {
			name = aliasOf(part)
		}
		add(dir.child(bucket.Object{Key: prefix}), name, honeyant.ModeDir)
	}
}

// addPage stores p after prev, and deletes a few expired pages.
func (tx *tx) addPage(dir inode, prev, p *page) {
	d := directory{Oldest: 1}
	tx.get(dirKey(dir.Ino), &d)
	p.Number = after(d.Newest)
	d.Newest = p.Number
	tx.put(pageKey(dir.Ino, p.Number), p)
	if prev.Number == 0 {
		d.Head, d.Listed, d.Complete = p.Number, p.Listed, false
	} else {
		prev.Next = p.Number
		tx.put(pageKey(dir.Ino, prev.Number), prev)
	}
	d.Complete = d.Complete || p.Token == "" && p.Listed == d.Listed
	for range 4 {
		var old page
		if d.Oldest == d.Head || tx.get(pageKey(dir.Ino, d.Oldest), &old) && time.Since(time.Unix(0, old.Asked)) < keepPages {
			break
		}
		tx.put(pageKey(dir.Ino, d.Oldest), nil)
		d.Oldest = after(d.Oldest)
	}
	tx.put(dirKey(dir.Ino), &d)
}
