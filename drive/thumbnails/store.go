// This file stores thumbnails in files that all gateways share without locks. A checksum covers a
// thumbnail's bytes and its picture's state, so a torn, stale or foreign one is never used. The
// store may lose anything. doc/format/thumbnails.md has the layout.

package thumbnails

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

const (
	// Dir is the store's name. No door serves a name with this prefix, and the colony's trash keeps
	// nothing from below one.
	Dir = access.TempPrefix + "thumbnails"

	// pathFile has the path of the folder whose thumbnails lie beside it. No picture that is served
	// has this name.
	pathFile = ".honeyant"

	edition   = 2 // of the thumbnails' look: a new one makes them all again
	refusals  = 2 // the same for the decoders' refusals: a new one tries those pictures again
	maxStored = 4 << 20

	// previewSuffix ends the name of the directory with a folder's previews.
	previewSuffix = "-previews"

	// smallPreview is the size up to which a preview may be much larger than its picture. No quota
	// counts the store, so tiny files must not fill it.
	smallPreview = 256 << 10

	// clockTick is the longest time within which a file can change twice and keep its ctime.
	clockTick = 20 * time.Millisecond
)

// Store keeps the thumbnails of the pictures below a directory, which is given by its real path.
type Store string

// StoreOf returns the store of the drive that serves dir. The colony's drives share one at the top
// of the volume, outside their quotas.
func StoreOf(colony *access.Colony, dir string) Store {
	if colony != nil {
		dir = colony.Mount
	}
	return Store(access.RealPath(dir))
}

func changed(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
}

func inode(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

// Version names a state of a picture, alike on all machines. It has the ctime, since programs can
// set the mtime back.
func Version(info fs.FileInfo) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", edition, inode(info), info.Size(), info.ModTime().UnixNano(), changed(info).UnixNano())
}

// Get returns the thumbnail of a regular file in the state info, and makes it if need be. The
// file's name must be its real path.
func (s Store) Get(ctx context.Context, work Work, f *os.File, info fs.FileInfo) ([]byte, error) {
	return s.entryOf(f.Name(), info).get(ctx, work, f)
}

// Preview is Get for the whole picture at the size of a screen.
func (s Store) Preview(ctx context.Context, work Work, f *os.File, info fs.FileInfo) ([]byte, error) {
	e := s.entryOf(f.Name(), info)
	e.preview = true
	e.dir += previewSuffix
	return e.get(ctx, work, f)
}

func (e *entry) get(ctx context.Context, work Work, f *os.File) ([]byte, error) {
	defer e.close()
	thumbnail, found, err := e.readLimited(ctx)
	if err != nil {
		return nil, err
	}
	if !found {
		if thumbnail, err = e.make(ctx, work, f); err != nil {
			return nil, err
		}
	}
	if len(thumbnail) == 0 {
		return nil, ErrFormat
	}
	return thumbnail, nil
}

// open opens the store. It lies where users of a mount may write, so it must be this process's own:
// in another's directory they could see what they may not read.
func (s Store) open() (*os.Root, error) {
	name := filepath.Join(string(s), Dir)
	named, err := os.Lstat(name)
	if err != nil {
		return nil, err
	}
	if !named.IsDir() || named.Mode().Perm()&0o077 != 0 || int(named.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return nil, fmt.Errorf("%s is not a directory for the gateway's user alone; remove it", name)
	}
	root, err := os.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	if opened, err := root.Stat("."); err != nil || !os.SameFile(named, opened) {
		root.Close()
		return nil, fmt.Errorf("%s was replaced", name)
	}
	return root, nil
}

// entry is the place of one picture's thumbnail.
type entry struct {
	store   Store
	root    *os.Root // nil until it is open
	picture fs.FileInfo
	folder  string // the picture's, from the store's directory
	dir     string // in the store
	name    string
	preview bool
}

// entryOf goes by the folder's inode number, so that a folder that moves keeps its thumbnails.
func (s Store) entryOf(path string, picture fs.FileInfo) *entry {
	e := &entry{store: s, picture: picture, dir: "0", name: filepath.Base(path)}
	e.folder, _ = filepath.Rel(string(s), filepath.Dir(path)) // both are absolute
	if folder, err := os.Stat(filepath.Dir(path)); err == nil {
		e.dir = strconv.FormatUint(inode(folder), 10)
	}
	return e
}

func (e *entry) close() {
	if e.root != nil {
		e.root.Close()
	}
}

func (e *entry) open() (err error) {
	if e.root == nil {
		e.root, err = e.store.open()
	}
	return err
}

func (e *entry) checksum(thumbnail []byte) []byte {
	sum := sha256.New()
	fmt.Fprintln(sum, Version(e.picture))
	if len(thumbnail) == 0 {
		fmt.Fprint(sum, refusals)
	}
	sum.Write(thumbnail)
	return sum.Sum(nil)
}

func readSmall(root *os.Root, name string) ([]byte, error) {
	f, err := root.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxStored))
}

// read returns the stored thumbnail. An empty one says that the picture is damaged.
func (e *entry) read() (thumbnail []byte, found bool) {
	if e.open() != nil {
		return nil, false
	}
	data, err := readSmall(e.root, e.dir+"/"+e.name)
	if err != nil || len(data) < sha256.Size || !bytes.Equal(data[:sha256.Size], e.checksum(data[sha256.Size:])) {
		return nil, false
	}
	e.store.report(e.notePath())
	return data[sha256.Size:], true
}

// previewReads lets only a few previews into memory at once. Serve bounds those that stay.
var previewReads = semaphore.NewWeighted(4)

func (e *entry) readLimited(ctx context.Context) (thumbnail []byte, found bool, _ error) {
	if e.preview {
		if err := acquireSlot(ctx, previewReads); err != nil {
			return nil, false, err
		}
		defer previewReads.Release(1)
	}
	thumbnail, found = e.read()
	return thumbnail, found, nil
}

func acquireSlot(ctx context.Context, turns *semaphore.Weighted) error {
	ctx, cancel := context.WithTimeoutCause(ctx, queueDeadline, ErrBusy)
	defer cancel()
	if turns.Acquire(ctx, 1) != nil {
		return context.Cause(ctx)
	}
	return nil
}

// notePath tells the sweep where the folder is now.
func (e *entry) notePath() error {
	if noted, err := readSmall(e.root, e.dir+"/"+pathFile); err == nil && string(noted) == e.folder {
		return nil
	}
	return e.root.WriteFile(e.dir+"/"+pathFile, []byte(e.folder), 0o600)
}

// make decodes the picture when its turn has come, and stores the result.
func (e *entry) make(ctx context.Context, work Work, f *os.File) ([]byte, error) {
	if time.Since(changed(e.picture)).Abs() < clockTick {
		time.Sleep(clockTick)
	}
	picture := unchanged{f, Version(e.picture)}
	from := &source{file: picture, size: e.picture.Size(), step: work.Step, preview: e.preview}
	p, err := inspect(from)
	if err == nil {
		return e.decode(ctx, work, from, p)
	}
	if line := helperFor(from); line != nil {
		return e.convert(ctx, work, line, picture)
	}
	e.logRefusal(err)
	return nil, err
}

func (e *entry) decode(ctx context.Context, work Work, from *source, p plan) ([]byte, error) {
	work.Pause()
	release, err := p.reserve(ctx)
	work.Resume()
	if err != nil {
		return nil, err
	}
	defer release()
	if thumbnail, found := e.read(); found { // another request has made it meanwhile
		return thumbnail, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, decodeDeadline, ErrBusy)
	defer cancel()
	thumbnail, err := p.render(ctx, from)
	if err != nil && !errors.Is(err, ErrFormat) {
		return nil, err
	}
	e.logRefusal(err)
	if int64(len(thumbnail)) > max(smallPreview, 2*e.picture.Size()) {
		thumbnail = nil // the page shows the file itself
	}
	e.store.report(e.write(thumbnail))
	return thumbnail, nil
}

// logRefusal says why a picture gets no thumbnail, once in a while.
func (e *entry) logRefusal(err error) {
	key := "logged " + Version(e.picture)
	if (errors.Is(err, ErrFormat) || errors.Is(err, ErrTooLarge)) && !failures.has(key) {
		failures.add(key)
		slog.Info("a file gets no thumbnail", "file", filepath.Join(string(e.store), e.folder, e.name), "error", err)
	}
}

// unchanged reads one version of a picture. Unlike served.Steady it minds the ctime: the decoder
// must find the header for which its memory was reserved.
type unchanged struct {
	file    *os.File
	version string
}

// ReadAt fails with served.ErrChanged once the file has another version.
func (u unchanged) ReadAt(p []byte, at int64) (int, error) {
	n, readErr := u.file.ReadAt(p, at)
	now, err := u.file.Stat()
	if err != nil {
		return 0, err
	}
	if Version(now) != u.version {
		return 0, served.ErrChanged
	}
	return n, readErr
}

func (e *entry) write(thumbnail []byte) error {
	if e.root == nil {
		if err := os.Mkdir(filepath.Join(string(e.store), Dir), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := e.open(); err != nil {
		return err
	}
	if err := e.root.Mkdir(e.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := e.notePath(); err != nil {
		return err
	}
	name := e.dir + "/" + e.name
	if err := e.root.WriteFile(name, append(e.checksum(thumbnail), thumbnail...), 0o600); err != nil {
		return err
	}
	return e.root.Chtimes(name, time.Time{}, changed(e.picture)) // so that the sweep reads no data
}

// reported has the stores whose failure is in the log.
var reported sync.Map

// report logs a store's first failure. The visitor gets the thumbnail all the same.
func (s Store) report(err error) {
	if err == nil {
		return
	}
	if _, known := reported.LoadOrStore(s, true); !known {
		slog.Warn("a thumbnail cannot be stored, and will be made again", "dir", filepath.Join(string(s), Dir), "error", err)
	}
}
