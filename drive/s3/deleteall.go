package s3

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
)

// Deletions mostly wait for a colony's leader, so those in different directories run side by side.
// Each thread gets several directories, and tells the mount that its removals are a batch.
const (
	dirsPerThread = 12
	maxThreads    = 32 // of one request
	spareThreads  = 64 // of all requests, beyond the first of each
)

// batch is the keys of one directory.
type batch struct {
	dir     string // at the end: what has stayed of it
	own     string // the highest directory that leads to no other batch, or else dir
	keys    []int  // by their place in the request
	removed bool   // at least one
}

// byDirectory returns the batches in the order of their directories.
func byDirectory(objects []gofakes3.ObjectID) (all []*batch) {
	known := map[string]*batch{}
	for i, o := range objects {
		dir := path.Dir(o.Key)
		if known[dir] == nil {
			known[dir] = &batch{dir: dir}
			all = append(all, known[dir])
		}
		known[dir].keys = append(known[dir].keys, i)
	}
	slices.SortFunc(all, func(a, b *batch) int { return strings.Compare(a.dir+"/", b.dir+"/") })
	for i, b := range all {
		shared := 0
		for _, next := range all[max(i-1, 0):min(i+2, len(all))] {
			if next != b {
				shared = max(shared, commonLength(b.dir+"/", next.dir+"/"))
			}
		}
		shared = min(shared, len(b.dir))
		b.own = b.dir[:shared+strings.IndexByte(b.dir[shared:]+"/", '/')]
	}
	return all
}

func commonLength(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// removeAll deletes keys and returns the error of each. It syncs last, and each directory once. If
// the client leaves, it still prunes what it has emptied, which lists would show as prefixes.
func (c *call) removeAll(objects []gofakes3.ObjectID) []error {
	failed, batches := make([]error, len(objects)), byDirectory(objects)
	c.inThreads(batches, func(b *batch, progress func()) {
		for _, i := range b.keys {
			progress()
			failed[i] = context.Cause(c.r.Context())
			if failed[i] == nil {
				failed[i] = c.remove(objects[i])
			}
			b.removed = b.removed || failed[i] == nil
		}
		if b.removed {
			b.pruneOwn(c.root)
		}
	})
	batches = slices.DeleteFunc(batches, func(b *batch) bool { return !b.removed })
	asBatch(c.root, func() {
		for _, b := range batches { // threads would only queue for the lock of a common parent
			c.beat()
			b.dir, _ = prune(c.root, b.dir)
		}
	})
	synced := map[string]error{}
	for _, b := range batches {
		if _, done := synced[b.dir]; !done {
			c.beat()
			synced[b.dir] = c.syncNearest(b.dir)
		}
		for _, i := range b.keys {
			failed[i] = cmp.Or(failed[i], synced[b.dir])
		}
	}
	return failed
}

// pruneOwn prunes below the batch's own directory.
func (b *batch) pruneOwn(root *access.View) {
	below, ok := strings.CutPrefix(b.dir, b.own+"/")
	if !ok {
		return
	}
	own, err := root.Sub(b.own)
	if err != nil {
		return // prune meets the same error
	}
	defer own.Close()
	stays, _ := prune(own, below)
	b.dir = path.Join(b.own, stays)
}

// inThreads works on all batches, and keeps the client waiting while there is progress.
func (c *call) inThreads(batches []*batch, work func(b *batch, progress func())) {
	queue := make(chan *batch, len(batches))
	for _, b := range batches {
		queue <- b
	}
	close(queue)
	var speaking sync.Mutex
	progress := func() {
		speaking.Lock()
		defer speaking.Unlock()
		c.beat() // the work notices that the client has left
	}
	drain := func() {
		for b := range queue {
			work(b, progress)
		}
	}
	var others sync.WaitGroup
	for range min(len(batches)/dirsPerThread, maxThreads-1) {
		spare := c.threads.TryAcquire(1)
		if !spare {
			break
		}
		others.Go(func() {
			defer c.threads.Release(1)
			asBatch(c.root, drain)
		})
	}
	asBatch(c.root, drain)
	others.Wait()
}

// asBatch runs work whose removals are synced afterwards.
func asBatch(root *access.View, work func()) {
	dir, err := root.OpenDir(".")
	if err != nil {
		work()
		return
	}
	defer dir.Close()
	door.Batch(dir, work)
}
