package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	firstLook   = 10 * time.Second // a configuration that is only checked has ended by then
	lookEvery   = time.Hour
	longestRest = 7 * day // between two sweeps: a directory can arrive with old files

	// planName holds a bucket's plan. The gateway that has its flock sweeps the bucket. It is
	// empty during a sweep, and so after one that broke off.
	planName = access.Uploads + "/expiry"
)

// plan says that nothing in a bucket expires by these rules before a time.
type plan struct {
	Rules string    `json:"rules"` // a hash
	Due   time.Time `json:"due"`
}

func (p plan) holds(rules string, now time.Time) bool {
	return p.Rules == rules && now.Before(p.Due) && p.Due.Sub(now) <= longestRest+day // else a clock was wrong
}

var errNewRules = errors.New("the rules have changed")

// Expire applies the lifecycle rules of all buckets until ctx ends. Any number of servers may do
// that for one directory.
func (s *Server) Expire(ctx context.Context, log *slog.Logger) {
	e := &expirer{Server: s, log: log}
	for pause := firstLook; ; pause = lookEvery {
		select {
		case <-ctx.Done():
			return
		case <-s.newRules:
		case <-time.After(pause):
		}
		e.look(ctx, time.Now())
	}
}

func (s *Server) wakeExpiry() { wait.Wake(s.newRules) }

// expirer finds the buckets that are due.
type expirer struct {
	*Server
	log *slog.Logger
	// refused has the buckets in which this gateway lacked a right or room. It waits as if it had
	// succeeded, but the others may try.
	refused map[string]plan
	moving  func(key string) // for tests: a file was found expired, and is about to be moved aside
}

func (e *expirer) look(ctx context.Context, now time.Time) {
	top, err := e.dir.View(ctx, access.Visitor{})
	if err != nil {
		return // the directory is not served either
	}
	defer top.Close()
	refused := map[string]plan{}
	err = eachEntry(top, func(entry fs.DirEntry) error {
		if name := entry.Name(); isBucket(name) && (entry.IsDir() || entry.Type() == fs.ModeSymlink) {
			s := &sweep{now: now, moving: e.moving, own: e.refused[name]}
			s.commits, s.work = &e.commits, e.dir.Work(new(http.Request).WithContext(ctx))
			switch err := unlessGone(s.run(top, name)); {
			case errors.Is(err, errNewRules):
				e.wakeExpiry()
			case err != nil && ctx.Err() == nil:
				e.log.Error("S3 lifecycle rules were not applied in full", "bucket", name, "error", err.Error())
			}
			if s.objects+s.uploads > 0 {
				e.log.Info("S3 lifecycle rules were applied", "bucket", name, "expired_objects", s.objects, "aborted_uploads", s.uploads)
			}
			if s.spared {
				e.log.Warn("S3 lifecycle rules left directories alone, since any user of a mount may have set them; check them, and put them again", "bucket", name)
			}
			if s.own != (plan{}) {
				refused[name] = s.own
			}
		}
		return ctx.Err()
	})
	if e.refused = refused; err != nil && ctx.Err() == nil {
		e.log.Error("cannot list the buckets for their lifecycle rules", "error", err.Error())
	}
}

// eachEntry visits what a view shows in its directory, in constant memory.
func eachEntry(in *access.View, visit func(fs.DirEntry) error) error {
	dir, err := in.OpenDir(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		entries, err := dir.ReadDir(100)
		if err == io.EOF {
			return nil
		}
		for i := 0; i < len(entries) && err == nil; i++ {
			if name := entries[i].Name(); in.Shows(dir, name) || isAside(name) {
				err = visit(entries[i])
			}
		}
		if err != nil {
			return err
		}
	}
}

// openPlan opens the file planName, and never another to which a link leads.
func (b bucketDir) openPlan(create bool) (*os.File, error) {
	flags := os.O_RDWR | syscall.O_NONBLOCK
	f, err := b.root.OpenFile(planName, flags, 0)
	if create && errors.Is(err, fs.ErrNotExist) {
		if err = b.root.MkdirAll(access.Uploads, keepPrivate); err == nil {
			f, err = b.root.OpenFile(planName, flags|os.O_CREATE, 0o600)
		}
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && (f.Name() != path.Join(b.root.Name(), planName) || !info.Mode().IsRegular() || info.Sys().(*syscall.Stat_t).Nlink > 1) {
		err = fmt.Errorf("%s is a link or no file; remove it on a mount", planName)
	}
	if err != nil {
		return nil, cmp.Or(err, f.Close())
	}
	return f, nil
}

// run sweeps a bucket if it is due, and no other gateway is at it.
func (s *sweep) run(top *access.View, bucket string) (err error) {
	root, err := top.Sub(bucket)
	if err != nil {
		return err
	}
	s.root = root.Staging()
	defer s.root.Close()
	if s.text, err = lifecycleSetting.text(s.root); err != nil {
		return err
	}
	if s.lifecycle, err = parseRules(s.text); err != nil {
		return err
	}
	hash := fmt.Sprintf("%x", sha256.Sum256(s.text))
	if s.own.holds(hash, s.now) {
		return nil
	}
	s.own = plan{}
	defer func() {
		if isPermanent(err) {
			s.own = plan{hash, after(s.now, 0)}
		}
	}()
	f, err := s.openPlan(s.text != nil)
	if err != nil {
		if s.text == nil {
			return nil // the bucket has never had rules
		}
		return err
	}
	defer f.Close()
	unlock, err := served.TryLock(f)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil
	}
	if err != nil {
		return err
	}
	defer unlock()
	var last plan
	s.everywhere = json.NewDecoder(io.NewSectionReader(f, 0, maxSetting)).Decode(&last) != nil
	if !s.everywhere && (s.text == nil || last.holds(hash, s.now)) {
		return nil
	}
	s.receipt, err = s.hasReceipt(f, s.text)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Truncate(0), f.Sync()); err != nil {
		return err
	}
	if err := s.all(); err != nil {
		return err
	}
	var text bytes.Buffer
	json.NewEncoder(&text).Encode(plan{hash, s.due})
	if _, err := f.WriteAt(text.Bytes(), 0); err != nil {
		return err
	}
	return f.Sync()
}

// isPermanent tells the errors that another try within a day would meet again.
func isPermanent(err error) bool {
	no, _ := errors.AsType[syscall.Errno](err)
	return slices.Contains([]syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.EDQUOT, syscall.ENOSPC}, no)
}
