package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
)

// After the metadata are lost, nothing lists the backups. Find rebuilds that list from the IDs of
// the chunks in the stores. A backup counts only if its manifest can be read (B1), and is whole
// only if no part of it or of its bases is missing.

// Store is a store of chunks that is being searched; *chunk.Store is one.
type Store interface {
	// Bucket lists the chunks of one of chunk.Buckets buckets. Where sums cost a download, it may
	// give only their lengths.
	Bucket(n int) []chunk.Info
	// ReadAt reads, checked, from a record.
	ReadAt(id honeyant.ChunkID, gen honeyant.Generation, p []byte, off uint32) (int, error)
}

// Progress is told what is being done, and how far that is. total is 0 if it is not known.
type Progress func(stage string, done, total uint64)

// Found is a backup in stores, without any metadata that would name it.
type Found struct {
	Manifest
	Missing int  // parts that are in none of the stores
	Kept    bool // a recovery point whose file data the far place keeps

	parts map[int][]chunkLocation
	base  *Found // of a differential backup, if it is in the stores

	checked bool
	fault   error  // that Check found
	gaps    []byte // the same
}

type chunkLocation struct {
	store Store
	info  chunk.Info
}

// has reports whether the chunk can be a part with that sum. Reading checks the digest of all.
func (p chunkLocation) has(sum honeyant.ChunkSum) bool {
	return p.info.Sum == sum || p.info.Sum == honeyant.ChunkSum{Length: sum.Length}
}

// Find searches stores for backups, and returns them newest first: by incarnation, then by number.
// It ignores a backup without a readable manifest, which was never finished or is being deleted
// (B1). If there are very many, it returns only the newest and the kept ones.
func Find(stores []Store) []*Found { return find(stores, mostFound) }

// FindAll is Find without its limit.
func FindAll(stores []Store) []*Found { return find(stores, math.MaxInt) }

func find(stores []Store, most int) []*Found {
	type name struct{ incarnation, number uint32 }
	all := map[name]map[int][]chunkLocation{}
	for _, s := range stores {
		for n := range chunk.Buckets {
			for _, i := range s.Bucket(n) {
				if !i.ID.IsBackup() || i.Suspect {
					continue
				}
				at := name{i.ID.Incarnation(), numberOf(i.ID)}
				if all[at] == nil {
					all[at] = map[int][]chunkLocation{}
				}
				all[at][partOf(i.ID)] = append(all[at][partOf(i.ID)], chunkLocation{s, i})
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(all), func(a, b name) int {
		return cmp.Or(cmp.Compare(b.incarnation, a.incarnation), cmp.Compare(b.number, a.number))
	})
	var found []*Found
	var seen lineage
	for _, at := range names {
		if seen.incarnation != at.incarnation {
			seen = lineage{incarnation: at.incarnation, most: most}
		}
		if f := seen.open(at.number, all[at]); f != nil {
			found = append(found, f)
		}
	}
	for i, f := range slices.Backward(found) {
		if f.Base != 0 {
			f.findBase(found[i+1:])
		}
	}
	return found
}

// mostFound bounds the manifests that are read of one incarnation, besides those of kept points and
// of bases. A bucket that refuses deletions gains one each minute.
const mostFound = 200

// lineage is what a search knows of one incarnation, from its newest backup down.
type lineage struct {
	incarnation uint32
	found, most int
	kept        []uint32 // by the newest label
	bases       []uint32
}

// open returns the next older backup, or nil.
func (l *lineage) open(number uint32, parts map[int][]chunkLocation) *Found {
	f := &Found{parts: parts}
	if l.kept == nil {
		l.kept = f.label()
	}
	f.Kept = len(parts[labelPart]) > 0 && slices.Contains(l.kept, number)
	if l.found >= l.most && !f.Kept && !slices.Contains(l.bases, number) {
		return nil
	}
	m := f.manifest()
	if m == nil || m.Number != number || m.Holds.Incarnation != l.incarnation {
		return nil
	}
	f.Manifest = *m
	for i, sum := range m.Parts {
		if !slices.ContainsFunc(parts[i+1], func(p chunkLocation) bool { return p.has(sum) }) {
			f.Missing++
		}
	}
	l.found++
	l.bases = append(l.bases, m.Base)
	return f
}

// findBase counts what is missing of the base, and of those below it, as missing of f.
func (f *Found) findBase(older []*Found) {
	i := slices.IndexFunc(older, func(b *Found) bool { return b.Number == f.Base && b.Digest == f.BaseDigest })
	if i < 0 {
		f.Missing++
		return
	}
	f.base = older[i]
	f.Missing += f.base.Missing
}

// manifest returns the first that can be read, nil if none can.
func (f *Found) manifest() *Manifest {
	for _, p := range f.parts[0] {
		raw := make([]byte, p.info.Sum.Length)
		if _, err := p.store.ReadAt(p.info.ID, p.info.Generation, raw, 0); err != nil {
			continue
		}
		if m, err := decodeManifest(raw); err == nil {
			return m
		}
	}
	return nil
}

// Read calls each with the pairs of the backup, in the order of the keys. each may be nil, and must
// not keep its arguments. The pairs are known to be right only once Read has returned nil. Kinds:
// Corrupt, NotExist (parts are missing), those of each.
func (f *Found) Read(each func(key, value []byte) error) error {
	var links []link
	for at := f; at != nil; at = at.base {
		if err := at.lacksBase(); err != nil {
			return err
		}
		links = slices.Insert(links, 0, link{&at.Manifest, at.load})
	}
	return stateOf(links)(each)
}

// Check reads the backup and those below it, each at most once however many are checked. It finds
// all damage in the stores, but does not count the state of a differential backup as Read does.
// progress may be nil.
func (f *Found) Check(progress Progress) error {
	if f.checked {
		return f.fault
	}
	f.checked = true
	f.fault = f.lacksBase()
	if f.base != nil {
		f.fault = f.base.Check(progress)
	}
	if f.fault != nil {
		return f.fault
	}
	own := link{&f.Manifest, func(part int, p []byte, off uint32) error {
		if progress != nil {
			progress(fmt.Sprintf("reading backup %d", f.Number), uint64(part), uint64(len(f.Parts)))
		}
		return f.load(part, p, off)
	}}
	look := func(key, value []byte) error {
		if !bytes.Equal(key, gapsKey) {
			return nil
		}
		if f.Base == 0 {
			f.gaps = bytes.Clone(value)
		} else if put, ok := bytes.CutPrefix(value, []byte{pairPut}); ok {
			f.gaps = bytes.Clone(put)
		}
		return nil
	}
	if f.Base == 0 {
		f.fault = stateOf([]link{own})(look)
	} else {
		f.fault = own.pairs(look)
	}
	return f.fault
}

// gapsKey is that of package retention's setting. Each incomplete point changes it.
var gapsKey = meta.SettingKey("far_gaps")

// Gaps returns the record of incomplete points, if Check has seen it in the backup's own parts.
func (f *Found) Gaps() []byte { return f.gaps }

func (f *Found) lacksBase() error {
	if f.Base == 0 || f.base != nil {
		return nil
	}
	return honeyant.E("backup.Read", honeyant.NotExist, fmt.Sprintf("backup %d", f.Number), fmt.Errorf("it needs backup %d, which is in none of these stores", f.Base))
}

// load reads from the first store that has the part intact.
func (f *Found) load(part int, p []byte, off uint32) error {
	const op = "backup.Read"
	var faults []error
	for _, at := range f.parts[part] {
		if !at.has(f.Parts[part-1]) {
			continue
		}
		_, err := at.store.ReadAt(at.info.ID, at.info.Generation, p, off)
		if err == nil {
			return nil
		}
		faults = append(faults, err)
	}
	if len(faults) == 0 {
		return honeyant.E(op, honeyant.NotExist, fmt.Sprintf("backup %d", f.Number), fmt.Errorf("part %d of %d is in none of these stores", part, len(f.Parts)))
	}
	return honeyant.E(op, honeyant.Corrupt, fmt.Sprintf("backup %d", f.Number), errors.Join(faults...))
}
