package bucketmount

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/bucket"
)

// maxKey is the length of the longest key in S3.
const maxKey = 1024

// nameOf returns the file name for a part of a key, which ends with a slash for a directory.
func nameOf(part string) string {
	if name := strings.TrimSuffix(part, "/"); record.CheckName(op, name) == nil {
		return name
	}
	return aliasOf(part)
}

// aliasOf returns a name for a part that cannot have its own.
func aliasOf(part string) string {
	sum := sha256.Sum256([]byte(part))
	start := strings.NewReplacer("/", "", "\x00", "").Replace(part[:min(len(part), 200)])
	return fmt.Sprintf("%s~s3-%x", strings.ToValidUTF8(start, ""), sum[:8])
}

var aliasPattern = lazyregexp.New(`~s3-[0-9a-f]{16}$`)

func (v *view) lookup(ctx context.Context, dir inode, name string) (in inode, err error) {
	switch {
	case !dir.isDir():
		return in, honeyant.E(op, honeyant.NotDir, dir.Key, nil)
	case name == ".":
		return dir, nil
	case name == "..":
		return v.catalog.inode(dir.Parent)
	}
	if err := record.CheckName(op, name); err != nil {
		return in, err
	}
	in, known, err := v.remembered(dir, name)
	switch {
	case known || err != nil:
	case aliasPattern.MatchString(name):
		in, err = v.search(ctx, dir, name)
	default:
		in, err = v.probe(ctx, dir, name)
	}
	if err == nil && in.Ino == 0 {
		err = honeyant.E(op, honeyant.NotExist, name, nil)
	}
	return in, err
}

// remembered answers from the catalog. Like the two below, it gives no inode for a missing name.
func (v *view) remembered(dir inode, name string) (in inode, known bool, err error) {
	err = v.catalog.read(func(tx *tx) {
		var e entry
		var d directory
		tx.get(entryKey(dir.Ino, name), &e)
		tx.get(dirKey(dir.Ino), &d)
		if d.Complete && v.fresh(d.Listed) && e.Asked < d.Listed {
			known = true // it was not in the listing
		} else if v.fresh(e.Asked) {
			known = e.Ino == 0 || tx.get(inodeKey(e.Ino), &in) && !in.Gone
		}
	})
	return in, known, err
}

// probe asks the bucket for an object, and then for a directory, of that name. A directory takes
// the place of an empty object, which some programs store to mark it.
func (v *view) probe(ctx context.Context, dir inode, name string) (in inode, err error) {
	key, asked := dir.Key+name, time.Now().UnixNano()
	spare := maxKey - len(v.Client.Location().Prefix) - len(key)
	if spare < 0 || !utf8.ValidString(name) {
		return in, nil
	}
	o, err := v.Client.Head(ctx, key)
	if err == nil {
		in = dir.child(o)
	} else if !errors.Is(err, honeyant.NotExist) {
		return in, bucketError(err)
	}
	for q, more := (bucket.Query{Prefix: key + "/", Delimiter: "/", Limit: 1}), in.Size == 0 && spare > 0; more; {
		got, err := v.Client.List(ctx, q)
		if err != nil {
			return in, bucketError(err)
		}
		if len(got.Objects)+len(got.Prefixes) > 0 {
			in = dir.child(bucket.Object{Key: q.Prefix})
			break
		}
		q.Token, more = got.Next, got.Next != ""
	}
	walked := false
	err = v.catalog.update(func(tx *tx) {
		if in.Key != "" {
			tx.addInode(&in)
			walked = v.countRecheck(tx, dir, asked)
		}
		tx.put(entryKey(dir.Ino, name), &entry{in.Ino, asked})
	})
	if err == nil && walked {
		err = v.renewAfter(ctx, dir, key)
	}
	return in, err
}

// renewEvery is after how many lookups in an expired listing a page of it is renewed. One LIST
// costs about as much as these.
const renewEvery = 12

// countRecheck counts a lookup that had to ask, and reports whether a page is due.
func (v *view) countRecheck(tx *tx, dir inode, now int64) bool {
	var d directory
	if !tx.get(dirKey(dir.Ino), &d) {
		return false // it was never listed
	}
	if !v.fresh(d.Rechecked) {
		d.Rechecks = 0
	}
	d.Rechecks, d.Rechecked = (d.Rechecks+1)%renewEvery, now
	tx.put(dirKey(dir.Ino), &d)
	return d.Rechecks == 0
}

// renewAfter confirms the unchanged names that follow a key. Without it, a program that takes
// longer than Refresh to go through a listing would cause a request for each entry.
func (v *view) renewAfter(ctx context.Context, dir inode, key string) error {
	asked := time.Now().UnixNano()
	got, err := v.Client.List(ctx, bucket.Query{Prefix: dir.Key, Delimiter: "/", After: key, Limit: bucket.MaxPage})
	if err != nil {
		return nil // the lookups will ask one by one
	}
	for _, prefix := range got.Prefixes {
		got.Objects = append(got.Objects, bucket.Object{Key: prefix})
	}
	return v.catalog.update(func(tx *tx) {
		for _, o := range got.Objects {
			var e entry
			var old inode
			now, at := dir.child(o), entryKey(dir.Ino, nameOf(strings.TrimPrefix(o.Key, dir.Key)))
			if tx.get(at, &e) && tx.get(inodeKey(e.Ino), &old) && bytes.Equal(old.identity(), now.identity()) {
				tx.put(at, &entry{e.Ino, max(e.Asked, asked)})
			}
		}
	})
}

// search finds an alias, which only a listing can do.
func (v *view) search(ctx context.Context, dir inode, name string) (inode, error) {
	p, err := v.firstPage(ctx, dir)
	for ; err == nil; p, err = v.nextPage(ctx, dir, p) {
		for _, e := range p.Entries {
			if e.Name == name {
				return v.catalog.inode(e.Ino)
			}
		}
		if p.Token == "" {
			break
		}
	}
	return inode{}, err
}
