package shadow

import (
	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// Child returns the inode of a name in a held directory, and its type, such as honeyant.ModeDir. ok
// is false if the directory is not held or has no such known entry.
func (s *State) Child(dir honeyant.Ino, name string) (ino honeyant.Ino, kind uint32, ok bool) {
	if s.held[dir] == nil {
		return 0, 0, false
	}
	raw, ok := s.records.get(record.DentryKey(s.v, dir, name))
	var d record.Dentry
	if !ok || wire.Unmarshal(raw, d.Fields) != nil {
		return 0, 0, false
	}
	return d.Ino, d.Type, true
}

// Until returns the cookie below which all names of a held directory are known; 0 if it is not
// held.
func (s *State) Until(dir honeyant.Ino) uint64 {
	if h := s.held[dir]; h != nil {
		return h.until
	}
	return 0
}

// Knows reports whether a held directory's entries are fetched as far as name, so that Child can
// tell whether it exists.
func (s *State) Knows(dir honeyant.Ino, name string) bool {
	return record.NameHash(name) < s.Until(dir)
}

// Ahead estimates how many more entries of a held directory must be fetched to reach name, and how
// many to complete the directory.
func (s *State) Ahead(dir honeyant.Ino, name string) (names, whole uint64) {
	h := s.held[dir]
	if h == nil || h.until == record.AllNames {
		return 0, 0
	}
	if hash := record.NameHash(name); hash >= h.until {
		names = (hash-h.until)/max(h.gap, 1) + 1
	}
	return names, (1<<63-h.until)/max(h.gap, 1) + 1
}

// Names estimates the number of entries in a held directory. It returns record.AllNames if it
// cannot.
func (s *State) Names(dir honeyant.Ino) uint64 {
	if h := s.held[dir]; h != nil && h.gap > 0 {
		return 1 << 63 / h.gap
	}
	return record.AllNames
}

// Children calls fn for each fetched entry of a held directory whose inode is also held.
func (s *State) Children(dir honeyant.Ino, fn func(ino honeyant.Ino, dir bool)) {
	if h := s.held[dir]; h == nil || !h.dir {
		return
	}
	s.scanOwn(record.DentryFrom(s.v, dir, 0), record.InoKey(record.TabDentry, s.v, dir+1), func(_, value []byte) {
		var d record.Dentry
		if wire.Unmarshal(value, d.Fields) == nil && s.held[d.Ino] != nil {
			fn(d.Ino, s.held[d.Ino].dir)
		}
	})
}

// A Subdir is a directory entry that names a subdirectory.
type Subdir struct {
	Name string
	Ino  honeyant.Ino
}

// maxFollow bounds the entries that Following examines to find the next one by name.
const maxFollow = 512

// Following returns the subdirectory that follows name in a held directory: listed in listing
// order, and named in name order. Each is zero if none is known. named is also zero if the
// directory has more than maxFollow entries.
func (s *State) Following(dir honeyant.Ino, name string) (listed, named Subdir) {
	if h := s.held[dir]; h == nil || !h.dir {
		return Subdir{}, Subdir{}
	}
	end, at := record.InoKey(record.TabDentry, s.v, dir+1), record.DentryKey(s.v, dir, name)
	s.records.scan(at, end, func(key, value []byte) bool {
		if d, ok := subdir(key, value); ok && d.Name != name {
			listed = d
		}
		return listed.Ino == 0
	})
	seen := 0
	s.records.scan(record.DentryFrom(s.v, dir, 0), end, func(key, value []byte) bool {
		if d, ok := subdir(key, value); ok && d.Name > name && (named.Ino == 0 || d.Name < named.Name) {
			named = d
		}
		seen++
		return seen <= maxFollow
	})
	if seen > maxFollow {
		named = Subdir{}
	}
	return listed, named
}

func subdir(key, value []byte) (d Subdir, ok bool) {
	var e record.Dentry
	if wire.Unmarshal(value, e.Fields) != nil || e.Type != honeyant.ModeDir {
		return Subdir{}, false
	}
	_, name := record.SplitDentry(key)
	return Subdir{name, e.Ino}, true
}
