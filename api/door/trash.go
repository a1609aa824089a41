package door

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta/record"
)

// ErrNoTrash means that a directory is in no colony, or in one that has no trash for the gateway.
var ErrNoTrash = errors.New("this directory has no trash")

// ErrIncomplete means that a restore has brought back only what was left of a deletion.
var ErrIncomplete = errors.New("the restore is incomplete: some files are not back, or not with all their data")

// Incomplete is ErrIncomplete with what is missing.
type Incomplete struct {
	Count uint64   // at least
	Names []string // the last parts of the first paths; what was purged early has none
}

// maxNames bounds the names of an Incomplete.
const maxNames = 5

func (e *Incomplete) Error() string { return ErrIncomplete.Error() }
func (e *Incomplete) Unwrap() error { return ErrIncomplete }

// Trash is the colony's trash below a directory. Its errors match fs.ErrNotExist, fs.ErrExist,
// fs.ErrPermission, syscall.EDQUOT or ErrNoTrash, and read as sentences.
type Trash struct {
	dir    string
	daemon *api.Client
}

// Entry is a deleted file, or a deleted directory with all that went with it.
type Entry struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"` // relative to the directory
	Dir     bool      `json:"dir,omitempty"`
	Size    int64     `json:"size"`
	Deleted time.Time `json:"deleted"`
	Expires time.Time `json:"expires"`
}

// Request is what the daemon's methods trash.door.* take.
type Request struct {
	Dir    string `json:"dir"`
	ID     uint64 `json:"id,omitempty"`
	Name   string `json:"name,omitempty"`
	Filter string `json:"filter,omitempty"`
	Limit  int    `json:"limit,omitempty"`
}

// OpenTrash finds the daemon that has mounted dir.
func OpenTrash(dir string) (*Trash, error) {
	dir, socket, err := socketOf(dir)
	if err != nil {
		return nil, err
	}
	if socket == "" {
		return nil, ErrNoTrash
	}
	return &Trash{dir, api.NewClient(filepath.Dir(socket))}, nil
}

// socketOf resolves dir, and returns the socket of the daemon that has mounted it, or "".
func socketOf(dir string) (real, socket string, err error) {
	if dir, err = filepath.Abs(dir); err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", "", err
	}
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return "", "", err
	}
	defer f.Close()
	socket, err = socketBehind(f)
	return dir, socket, err
}

func socketBehind(f *os.File) (string, error) {
	var s unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &s) == nil && s.Type != unix.FUSE_SUPER_MAGIC { // anybody could have stored the attribute
		return "", nil
	}
	return get(f, record.XattrSocket)
}

// InColony reports whether a file or directory lies on a colony's mount.
func InColony(f *os.File) (bool, error) {
	socket, err := socketBehind(f)
	return socket != "", err
}

// List returns up to limit entries whose names contain filter in any case, the newest first.
func (t *Trash) List(ctx context.Context, filter string, limit int) (entries []Entry, more bool, err error) {
	return t.list(ctx, Request{Filter: filter, Limit: limit})
}

// Latest returns the newest deletion of a name.
func (t *Trash) Latest(ctx context.Context, name string) (Entry, error) {
	entries, _, err := t.list(ctx, Request{Name: name, Limit: 1})
	if err == nil && len(entries) == 0 {
		err = failure{fs.ErrNotExist, "it is not in the trash"}
	}
	if err != nil {
		return Entry{}, err
	}
	return entries[0], nil
}

func (t *Trash) list(ctx context.Context, req Request) ([]Entry, bool, error) {
	var r listing
	req.Dir = t.dir
	err := ListMethod.Call(ctx, t.call, req, &r)
	return r.Entries, r.More, err
}

// Restore puts an entry back, under a new name if that is not empty. It may end with an
// *Incomplete.
func (t *Trash) Restore(ctx context.Context, id, name string) error {
	var missing Incomplete
	var r restored
	err := RestoreMethod.Call(ctx, t.call, Request{Dir: t.dir, ID: parseID(id), Name: name}, &r)
	for err == nil {
		missing.Count += r.Purged + r.Missing
		for _, one := range r.Report.Missing[:min(len(r.Report.Missing), maxNames-len(missing.Names))] {
			missing.Names = append(missing.Names, filepath.Base(one.Path))
		}
		rest := r.Next
		if rest == nil {
			break
		}
		r = restored{}
		err = undeleteMethod.Call(ctx, t.call, rest, &r)
	}
	if err == nil && missing.Count > 0 {
		return &missing
	}
	return err
}

// Purge deletes an entry for good.
func (t *Trash) Purge(ctx context.Context, id string) error {
	return PurgeMethod.Call(ctx, t.call, Request{Dir: t.dir, ID: parseID(id)}, nil)
}

// Carry moves a part of the page's own trash in the directory into the colony's.
func (t *Trash) Carry(ctx context.Context) (more bool, err error) {
	err = CarryMethod.Call(ctx, t.call, Request{Dir: t.dir}, &more)
	return more, err
}

// parseID returns 0, which no entry has, for what is no ID.
func parseID(id string) uint64 {
	n, err := strconv.ParseUint(id, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func (t *Trash) call(ctx context.Context, method string, params, result any) error {
	err := t.daemon.Call(ctx, method, params, result)
	for kind, as := range map[honeyant.Kind]error{
		honeyant.NotExist: fs.ErrNotExist, honeyant.Stale: fs.ErrNotExist,
		honeyant.Exist: fs.ErrExist, honeyant.Quota: syscall.EDQUOT, honeyant.Unsupported: ErrNoTrash,
		honeyant.Conflict: fs.ErrPermission, honeyant.Permission: fs.ErrPermission, honeyant.ReadOnly: fs.ErrPermission,
	} {
		if errors.Is(err, kind) {
			return failure{as, honeyant.Plain(err)}
		}
	}
	if err != nil {
		return fmt.Errorf("the colony's trash: %w", err)
	}
	return nil
}

// failure is a standard error with the daemon's words.
type failure struct {
	kind error
	text string
}

func (f failure) Error() string { return f.text }
func (f failure) Unwrap() error { return f.kind }
