package s3

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"path"
	"time"

	"github.com/rclone/gofakes3"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
)

// sweep is one walk through a bucket that removes what has expired.
//
// No system call removes a name only if it is still the same file. So a file is first moved aside,
// where nobody can replace it. If it is not the file that was judged, it goes back.
type sweep struct {
	bucketDir
	lifecycle
	text       []byte // of the rules
	now        time.Time
	own        plan // see expirer.refused
	everywhere bool // the last sweep broke off, and may have left a file aside anywhere
	receipt    bool // a gateway has stored the rules; see receiptName
	moving     func(key string)

	aside            string    // the beginning of this sweep's names
	bucket           writers   // of its directory
	due              time.Time // of the next sweep
	objects, uploads int       // that it has removed
	spared           bool      // it has left a directory alone for want of a receipt
	failed           error     // the first that it has gone past
}

func isAside(name string) bool {
	_, ok := door.Expiring(name)
	return ok
}

func (s *sweep) all() error {
	top, err := s.root.OpenDir(".")
	if err != nil {
		return err
	}
	defer top.Close()
	s.bucket, err = writersOf(top)
	if err != nil {
		return err
	}
	s.aside, s.due = door.ExpiringPrefix(), s.now.Add(longestRest)
	aborts := false
	for _, r := range s.lifecycle {
		aborts = aborts || uploadDays(r) > 0
		for _, days := range []int32{objectDays(r), uploadDays(r)} {
			if days > 0 {
				s.expect(after(s.now, days)) // for what is made from now on
			}
		}
	}
	if aborts {
		err = s.abortUploads()
	}
	applies := s.enters("") && s.mayEmpty(s.bucket)
	if err == nil && (s.everywhere || applies) {
		_, err = s.walk(s.root, "", applies)
	}
	return cmp.Or(err, s.failed)
}

// mayEmpty reports whether the author of the rules could delete a directory's files himself, and
// notes it if not.
func (s *sweep) mayEmpty(dir writers) bool {
	may := s.receipt || s.bucket.mayEmpty(dir)
	s.spared = s.spared || !may
	return may
}

func (s *sweep) expect(at time.Time) {
	if at.Before(s.due) {
		s.due = at
	}
}

// over reports whether something has expired, and otherwise plans for it.
func (s *sweep) over(days func(rule) int32, key string, made time.Time) bool {
	at, id := s.end(days, key, made)
	if id != "" && at.After(s.now) {
		s.expect(at)
		return false
	}
	return id != ""
}

// goOn is asked before each removal, so that a change of the rules counts at once.
func (s *sweep) goOn() error {
	text, err := lifecycleSetting.text(s.root)
	if err == nil && !bytes.Equal(text, s.text) {
		return errNewRules
	}
	return err
}

// note keeps the error of one name. It returns those that end the sweep.
func (s *sweep) note(err error) error {
	if errors.Is(err, errNewRules) {
		return err
	}
	s.failed = cmp.Or(s.failed, unlessGone(err))
	return s.work.Step()
}

func (s *sweep) abortUploads() error {
	ids, err := s.root.Names(access.Uploads)
	for _, id := range ids {
		m, err := s.readManifest(id)
		if err == errNoUpload {
			continue
		}
		if err == nil && s.over(uploadDays, m.Key, m.Began) {
			if err = s.goOn(); err == nil {
				err = s.removeUpload(uploadDir(id))
			}
			if err == nil {
				s.uploads++
			}
		}
		if err := s.note(err); err != nil {
			return err
		}
	}
	return err
}

// walk sweeps the directory of a key that is "" or ends with a slash. It reports whether it has
// removed something from there. Unless the rules apply, it only looks for files that are aside.
func (s *sweep) walk(here *access.View, dir string, applies bool) (removed bool, err error) {
	err = eachEntry(here, func(entry fs.DirEntry) (err error) {
		name, gone := entry.Name(), false
		enters := applies && entry.IsDir() && s.enters(dir+name+"/")
		switch was, aside := door.Expiring(name); {
		case access.IsKept(name): // SFTP's copy, which may be incomplete
		case aside && was == "":
			err = s.settleAll(here, name, dir)
		case aside:
			gone, err = s.settle(here, name, dir+was, nil)
		case entry.IsDir() && (s.everywhere || enters):
			gone, err = s.descend(here, dir+name+"/", enters)
		case entry.Type().IsRegular() && applies:
			gone, err = s.expire(here, dir+name)
		}
		removed = removed || gone
		return s.note(err)
	})
	return removed, err
}

// descend sweeps a directory, and prunes it as a deletion would.
func (s *sweep) descend(in *access.View, key string, applies bool) (gone bool, err error) {
	name := path.Base(key)
	here, err := in.Sub(name)
	if err != nil {
		return false, err
	}
	defer here.Close()
	dir, err := openDirectory(here, ".")
	if err != nil {
		return false, err
	}
	defer dir.Close()
	own, err := writersOf(dir.File)
	if err != nil {
		return false, err
	}
	// The owner of a bucket must not reach into other people's directories, even with a key.
	onlyRoot := s.bucket.Uid == 0 && (!s.bucket.shared() || s.bucket.sticky())
	if !onlyRoot && own.Uid != s.bucket.Uid || here.Name() != path.Join(in.Name(), name) {
		return false, nil
	}
	applies = applies && s.mayEmpty(own)
	if !applies && !s.everywhere {
		return false, nil
	}
	removed, err := s.walk(here, key, applies)
	if err == nil && applies && dir.Folder && s.over(objectDays, key, arrival(dir.info)) && isEmpty(dir.File) {
		if err = s.goOn(); err == nil {
			err = s.remove(gofakes3.ObjectID{Key: key, LastModifiedTime: dir.info.ModTime().Format(time.RFC3339)})
		}
		if err == errCondition || err == errConflict {
			return false, nil
		}
		removed = true
	}
	if err == nil && removed {
		_, gone = prune(in, name)
	}
	return gone, err
}

// expire removes a file if its time is over.
func (s *sweep) expire(here *access.View, key string) (gone bool, err error) {
	if _, id := s.end(objectDays, key, s.now); id == "" {
		return false, nil
	}
	defer s.commits.lock(key)() // this gateway's own writes need not see the detour
	name := path.Base(key)
	info, err := fresh(func() (fs.FileInfo, error) { return here.Lstat(name) })
	if err != nil || !info.Mode().IsRegular() || !s.over(objectDays, key, arrival(info)) {
		return false, err
	}
	if err := s.goOn(); err != nil {
		return false, err
	}
	aside := s.aside + name
	if len(aside) > unix.NAME_MAX { // the name stays whole in a directory
		if err := here.Mkdir(s.aside, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return false, err
		}
		defer here.Rmdir(s.aside)
		aside = s.aside + "/" + name
	}
	if s.moving != nil {
		s.moving(key)
	}
	if err := here.RenameNew(name, aside); err != nil {
		return false, err
	}
	return s.settle(here, aside, key, info)
}

// settle removes a file that is aside if it is the one that has expired, or if its key has been
// written since. Otherwise the file gets its name back. expired is nil after a crash: the move has
// changed the ctime, so the file cannot be judged again.
func (s *sweep) settle(here *access.View, aside, key string, expired fs.FileInfo) (gone bool, err error) {
	info, err := fresh(func() (fs.FileInfo, error) { return here.Lstat(aside) })
	over := err == nil && expired != nil && opaqueETag(info) == opaqueETag(expired) // in doubt it goes back
	if !over {
		if err = here.RenameNew(aside, path.Base(key)); err == nil {
			return false, here.SyncDir(".")
		}
		if !errors.Is(err, fs.ErrExist) {
			return false, err
		}
	}
	if err = here.Remove(aside); err == nil && over {
		s.objects++
	}
	return err == nil, err
}

// settleAll empties the directory that an earlier sweep has made for a long name.
func (s *sweep) settleAll(here *access.View, aside, dir string) error {
	names, err := here.Names(aside)
	for _, name := range names {
		if _, err := s.settle(here, aside+"/"+name, dir+name, nil); err != nil {
			return err
		}
	}
	return cmp.Or(err, here.Rmdir(aside))
}
