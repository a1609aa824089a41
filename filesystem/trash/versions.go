package trash

import (
	"cmp"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// worth ranks entries. Those with the least leave early first, and among equals the oldest.
type worth int

const (
	olderVersion worth = iota // of a file that exists, and has a newer version in the trash too
	lastVersion               // of a file that exists. That may be an empty one, made after an rm
	deletion
	worths
)

// worthOf ranks an entry. A file in a new directory of the old name is no version of it. The index
// may lag, which only makes an entry seem worth more.
func (b Bin) worthOf(it *item) (w worth, failed error) {
	var live record.Dentry
	if !it.file() || it.parent == 0 {
		return deletion, nil
	}
	b.load(record.DentryKey(b.Volume, it.parent, path.Base(it.path)), live.Fields, &failed)
	if live.Type != honeyant.ModeFile {
		return deletion, failed
	}
	w = lastVersion
	from, to := record.Numbered(it.path, it.id+1), it.path+"\x01"
	err := record.ScanTrashIndex(b.State, b.key(record.TrashByPath, from), b.key(record.TrashByPath, to), func(_, _ []byte) bool {
		w = olderVersion
		return false
	})
	return w, cmp.Or(failed, err)
}

// A candidate is an entry that may leave early.
type candidate struct {
	item
	used record.TrashUsage
}

// batchPaths bounds the bytes of paths in one batch of candidates.
const batchPaths = 1 << 20

// A sieve goes through the trash once for each worth. It has the ID up to which each pass has come.
type sieve [worths]uint64

// sift offers the next entries of at most a worth to take, until that has enough. withData leaves
// out those that have nothing in the stores. more is set if it has stopped short of both that and
// the end of the trash.
func (j *tender) sift(s *sieve, most worth, withData bool, take func(*candidate) (enough bool, _ error)) (more bool, err error) {
	var batch []candidate
	last, read, paths := s[most], 0, 0
	err = j.scanAfter(record.TabDeleted, last, func(id uint64, d *record.Deleted) bool {
		last = id
		read++
		if !carried(d) && (d.Bytes > 0 || !withData) {
			batch = append(batch, candidate{itemOf(id, d, d.Path), d.Usage()})
			paths += len(d.Path)
		}
		more = len(batch) == stepEntries || read == 64*stepEntries || paths >= batchPaths
		return !more
	})
	if err != nil {
		return false, err
	}
	for i := range batch {
		c := &batch[i]
		// A record that cannot be read must not keep the trash from yielding: its turn comes last.
		if most < deletion {
			if w, err := j.worthOf(&c.item); w > most || err != nil {
				continue
			}
		}
		if enough, err := take(c); enough || err != nil {
			s[most] = c.id
			return false, err
		}
	}
	s[most] = last
	return more, nil
}
