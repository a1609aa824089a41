// This file removes the thumbnails of deleted pictures; one gateway does that once a day. It
// removes nothing outside the store, and reads neither pictures nor thumbnails.

package thumbnails

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/drive/served"
)

const (
	sweepEvery = 23 * time.Hour // callers ask hourly
	sweptFile  = "swept"        // its mtime is that of the last whole sweep
	lockFile   = "sweeping"

	previewLife = 30 * 24 * time.Hour // they are ten times as large as thumbnails
)

// Sweep removes the thumbnails of pictures that are gone or have changed, unless a gateway is doing
// that, or has done it within the last day.
func (s Store) Sweep(ctx context.Context, now time.Time) error {
	root, err := s.open()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer root.Close()
	lock, err := root.OpenFile(lockFile, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close()
	unlock, err := served.TryLock(lock)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil
	}
	if err != nil {
		return err
	}
	defer unlock()
	return s.sweepIfDue(ctx, root, now)
}

func (s Store) sweepIfDue(ctx context.Context, root *os.Root, now time.Time) error {
	if last, err := root.Stat(sweptFile); err == nil && now.Sub(last.ModTime()).Abs() < sweepEvery {
		return nil
	}
	err := eachName(ctx, root, ".", func(dir string) error {
		if dir == sweptFile || dir == lockFile {
			return nil
		}
		return s.sweepFolder(ctx, root, dir, now)
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	// Also after a failure: one bad folder must not make all gateways sweep hourly.
	return errors.Join(err, root.WriteFile(sweptFile, nil, 0o600), root.Chtimes(sweptFile, now, now))
}

func (s Store) sweepFolder(ctx context.Context, root *os.Root, dir string, now time.Time) error {
	folder, err := readSmall(root, dir+"/"+pathFile)
	if err != nil && !served.Missing(err) {
		return err
	}
	left := 0
	err = eachName(ctx, root, dir, func(name string) error {
		if name == pathFile {
			return nil
		}
		thumbnail, err := root.Lstat(dir + "/" + name)
		if err != nil {
			return err
		}
		picture, err := os.Lstat(filepath.Join(string(s), string(folder), name))
		expired := strings.HasSuffix(dir, previewSuffix) && now.Sub(changed(thumbnail)) > previewLife
		if expired || served.Missing(err) || err == nil && !changed(picture).Equal(thumbnail.ModTime()) {
			return root.Remove(dir + "/" + name)
		}
		left++
		return err
	})
	if err != nil || left > 0 {
		return err
	}
	return root.RemoveAll(dir)
}

// eachName calls do with all names of a directory, and returns its first error. Names that another
// gateway removes meanwhile are no error.
func eachName(ctx context.Context, root *os.Root, dir string, do func(string) error) (first error) {
	f, err := root.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	for ctx.Err() == nil {
		names, err := f.Readdirnames(100)
		if err == io.EOF {
			return first
		}
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := do(name); first == nil && !served.Missing(err) {
				first = err
			}
		}
	}
	return ctx.Err()
}
