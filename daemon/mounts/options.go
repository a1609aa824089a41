package mounts

import (
	"context"
	"log/slog"
	"os/exec"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metaclient"
)

// Options configure a Table.
type Options struct {
	Dir    string // the node's directory
	Config *config.Config
	Pools  config.Pools
	Node   Node
	// Hold starts the holder for dir. If it is nil, the mounts end with the daemon.
	Hold func(ctx context.Context, dir string) error
	// Echo returns the helper that raises inotify events for changes made elsewhere. It may be nil.
	Echo func() *exec.Cmd
	// SeeBeneath returns a command that lists the files hidden under a mount.
	SeeBeneath func(path string) string
	Log        *slog.Logger
}

// Node is the way to the colony. A Table calls it only when it opens or uses the volume, so Expect
// can run before the rest of the node is open.
type Node interface {
	Level() wire.Level
	Map() *honeyant.Map
	Meta() meta.Doer
	SessionOptions(name string) metaclient.Options
	// Data returns where file data comes from: the fields Chunks, Linked, SyncLogs, Links,
	// OnRead and OnLoss.
	Data() vfs.Options
}

// Request asks for a mount.
type Request struct {
	Volume string
	Path   string
	Once   bool // not again when the daemon restarts
	fuse.Allow
}
