package s3

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

func (c *call) putObject() error {
	if c.r.Header.Get(copySource) != "" {
		return c.copyObject()
	}
	if _, err := c.putBody(); err != nil {
		return err
	}
	return c.done(http.StatusOK)
}

func (c *call) putBody() (r record, err error) {
	if r, err = c.described(); err == nil {
		err = c.store(&r, func(f *os.File, replaced int64) error { return c.receive(f, &r, replaced) })
	}
	if err == nil {
		c.stored(r)
	}
	return r, err
}

// stored tells the sums of what a request has sent.
func (a *answer) stored(r record) {
	a.w.Header().Set("ETag", r.ETag)
	r.setChecksums(a.w.Header())
}

// receive writes the verified body to f, and its sums to r. Up to exempt bytes need no room in the
// quota yet.
func (c *call) receive(f *os.File, r *record, exempt int64) error {
	body, err := c.payload()
	if err != nil {
		return err
	}
	if body.size >= 0 {
		exempt = min(exempt, body.size)
	}
	if err := door.Stage(f, exempt); err != nil {
		return err
	}
	if err := c.root.CheckRoom(f, body.size, exempt); err != nil {
		return err
	}
	if _, err := c.Receive(both{f, body}, body, body.size); err != nil {
		return err
	}
	err = body.verify()
	r.ETag, r.Checksums = body.etag(), body.verified
	return err
}

// both computes the sums while the file system works: MD5 takes about as long as the write.
type both struct{ file, sums io.Writer }

func (b both) Write(p []byte) (int, error) {
	done := make(chan struct{})
	go func() {
		b.sums.Write(p)
		close(done)
	}()
	defer func() { <-done }()
	return b.file.Write(p)
}

// store makes the object of the request from what fill writes. It appears whole and synced, or not
// at all. fill learns the size of the object that goes, and should stage as much.
func (c *call) store(r *record, fill func(f *os.File, replaced int64) error) (err error) {
	if err := c.ifWanted(c.checkAbsent); err != nil {
		return err // before the body is sent
	}
	name, folder := strings.CutSuffix(c.key, "/")
	old, err := fresh(func() (fs.FileInfo, error) { return c.root.Lstat(name) })
	replaced := int64(0)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err == nil && old.IsDir() != folder:
		return errNameTaken
	case err != nil || !old.Mode().IsRegular():
		old = nil
	default:
		replaced = old.Size()
	}
	// A condition must hold until the rename is durable, so such a rename has to wait.
	plain, prefix := !folder && c.r.Header.Get("If-Match") == "" && c.r.Header.Get("If-None-Match") == "", access.TempPrefix
	if plain {
		prefix = door.PutPrefix
	}
	temp := served.Beside(c.key, prefix)
	defer func() {
		if err != nil || folder {
			prune(c.root, path.Dir(temp))
		}
	}()
	f, err := c.createTemp(temp, old)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := fill(f.File, replaced); err != nil {
		return err
	}
	if _, err := fresh(func() (any, error) { return nil, c.root.Inherit(f.File, temp, name, old) }); err != nil {
		return err
	}
	if plain {
		err = c.finishPlain(f, c.key, r)
	} else {
		err = finish(c, f, r)
	}
	if err == nil {
		c.tellExpiry(c.w.Header(), time.Unix(0, r.Time))
	}
	return err
}

// finish makes a written file the object, if the request's conditions hold, or marks a folder.
func finish(c *call, f *served.StagedFile, r *record) error {
	return c.seal(f, r, func(whole served.StoreWhole) error {
		switch name, folder := strings.CutSuffix(c.key, "/"); {
		case folder && r.Size > 0:
			return refuse(gofakes3.ErrInvalidArgument, "A key that ends with a slash is a directory, and cannot have content.")
		case folder:
			return c.mark(name, record{Folder: true, Headers: r.Headers, Tags: r.Tags, Public: r.Public})
		}
		return c.ifWanted(func(absent bool) error { return publish(whole, c.key, absent) })
	})
}

// finishPlain makes a written file with door.PutPrefix the object. On a colony that takes one
// commit.
func (b bucketDir) finishPlain(f *served.StagedFile, key string, r *record) error {
	return b.seal(f, r, func(whole served.StoreWhole) error {
		return b.ifUnchanged(key, nil, func() error { return whole.Replace(key) })
	})
}

// tries is how often a step is repeated that other requests have undone.
const tries = 20

// createTemp makes a file and its directories, again if a deletion prunes them in between.
func (b bucketDir) createTemp(temp string, old fs.FileInfo) (f *served.StagedFile, err error) {
	perm := fs.FileMode(0o666)
	if old != nil {
		perm = old.Mode().Perm()
	}
	for range tries {
		f, err = served.CreateStaged(b.root, temp, perm)
		if !pruned(err) {
			return f, err
		}
		err = b.root.MkdirAll(path.Dir(temp), record{Implied: true}.write)
		if err != nil && !pruned(err) {
			return nil, err
		}
	}
	return nil, refuse(gofakes3.ErrSlowDown, "The key's directory keeps vanishing; try again.")
}

// pruned reports whether err says that a directory is gone. A colony says ESTALE of an open one.
func pruned(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESTALE) }

// mark gives a directory a record.
func (b bucketDir) mark(name string, r record) error {
	dir, err := b.root.OpenDir(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := b.root.MayChange(dir); err != nil {
		return err
	}
	return r.write(dir)
}

// seal gives a written file its record, and publishes it.
func (b bucketDir) seal(f *served.StagedFile, r *record, name func(served.StoreWhole) error) error {
	// A time that was set stays. That of the last write moves when a colony commits the bytes.
	if err := f.SetModTime(time.Now()); err != nil {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	r.Size, r.Time = info.Size(), info.ModTime().UnixNano()
	if r.ETag == "" {
		r.ETag = opaqueETag(info)
	}
	if err := r.write(f.File); err != nil {
		return err
	}
	f.SyncDir = b.syncNearest
	return f.Publish(func(whole served.StoreWhole) error {
		if err := b.work.Step(); err != nil { // a client that gave up may have written a newer object since
			return err
		}
		return name(whole)
	})
}

// ifWanted calls change if the key meets the request's conditions. absent: no object may be
// replaced.
func (c *call) ifWanted(change func(absent bool) error) error {
	wanted, unwanted := c.r.Header.Get("If-Match"), c.r.Header.Get("If-None-Match")
	var meets func(*object) bool
	if wanted != "" || unwanted != "" && unwanted != "*" {
		meets = func(o *object) bool {
			return (wanted == "" || matches(wanted, o.ETag)) && (unwanted == "" || !matches(unwanted, o.ETag))
		}
	}
	called := false
	err := c.ifUnchanged(c.key, meets, func() error { called = true; return change(unwanted == "*") })
	if err != nil && !called && wanted == "" && explain(err).code == gofakes3.ErrNoSuchKey {
		return c.ifUnchanged(c.key, nil, func() error { return change(true) })
	}
	return err
}

func (c *call) checkAbsent(absent bool) error {
	if absent {
		if _, err := c.object(c.key); err == nil {
			return errCondition
		}
	}
	return nil // publish decides
}

func publish(whole served.StoreWhole, key string, absent bool) error {
	if !absent {
		return whole.Replace(key)
	}
	err := whole.Add(key)
	if errors.Is(err, fs.ErrExist) {
		return errCondition
	}
	return err
}

// ifUnchanged calls change if the key's object meets a condition, or none is given. The mutex keeps
// other writes of this gateway out, the file's lock conditional writes of other gateways.
func (b bucketDir) ifUnchanged(key string, meets func(*object) bool, change func() error) error {
	defer b.commits.lock(key)()
	if meets == nil {
		return change()
	}
	o, err := openObject(b.root, key)
	if err != nil {
		return err
	}
	defer o.Close()
	if !meets(o) {
		return errCondition
	}
	unlock, err := served.TryLock(o.File)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errConflict
	}
	if err != nil {
		return err
	}
	defer unlock()
	now, err := fresh(func() (fs.FileInfo, error) { return b.root.Stat(key) })
	if err != nil {
		return err
	}
	if opaqueETag(now) != opaqueETag(o.info) {
		return errCondition
	}
	return change()
}
