package nfs

import (
	"crypto/tls"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Export is a directory tree and who may use it. It must not change after SetExports.
type Export struct {
	Path   string // what clients mount: clean and absolute
	Root   honeyant.Ino
	Listen string // the name given to Serve
	To     []netip.Prefix

	ReadOnly     bool
	NoRootSquash bool        // root of a client is root here
	AnyPort      bool        // accept source ports that any user of a client can bind
	LazyNames    bool        // reply to changes of names and attributes before they are stable
	DelegateAll  bool        // delegate writable files too
	ShareModes   bool        // share modes hold across nodes
	TLS          *tls.Config // not nil: only over TLS
}

// listed reports whether an export names the connection's address and port.
func (c *conn) listed(e *Export) bool {
	return e.Listen == c.listener && (e.AnyPort || c.peer.Port() < 1024) &&
		slices.ContainsFunc(e.To, func(p netip.Prefix) bool { return p.Contains(c.peer.Addr()) })
}

// admits reports whether the connection may use an export.
func (c *conn) admits(e *Export) bool { return c.listed(e) && (e.TLS == nil || c.encrypted) }

// exports yields the exports that the connection may use.
func (c *conn) exports(yield func(*Export) bool) {
	for _, e := range *c.s.exports.Load() {
		if c.admits(e) && !yield(e) {
			return
		}
	}
}

// exportAt returns the export with this root, or nil.
func (c *conn) exportAt(root honeyant.Ino) *Export {
	for e := range c.exports {
		if e.Root == root {
			return e
		}
	}
	return nil
}

// The pseudo file system is the read-only directories that lead to the exports. Each client sees
// only the way to its own.

// atPath returns the export or pseudo directory at p.
func (c *conn) atPath(p string) (o object, ok bool) {
	for e := range c.exports {
		if e.Path == p {
			return object{export: e, ino: e.Root}, true
		}
	}
	return object{pseudo: p, ino: c.s.pseudoIno(p)}, len(c.pseudoNames(p)) > 0
}

func (s *Server) pseudoIno(p string) honeyant.Ino { return honeyant.Ino(s.hash('p', []byte(p))>>2 | 4) }

// pseudoNames returns the sorted names in a pseudo directory.
func (c *conn) pseudoNames(dir string) (names []string) {
	for e := range c.exports {
		if rest, ok := strings.CutPrefix(e.Path, strings.TrimSuffix(dir, "/")+"/"); ok && rest != "" {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c *conn) pseudoByIno(ino honeyant.Ino) (object, error) {
	for e := range c.exports {
		for p := e.Path; p != "/"; {
			if p = path.Dir(p); c.s.pseudoIno(p) == ino {
				return object{pseudo: p, ino: ino}, nil
			}
		}
	}
	return object{}, errStale
}

func (s *Server) pseudoAttr(ino honeyant.Ino) honeyant.Attr {
	t := honeyant.TimeOf(time.Unix(0, s.changed.Load()))
	return honeyant.Attr{Ino: ino, Mode: honeyant.ModeDir | 0o555, Nlink: 2, Atime: t, Mtime: t, Ctime: t}
}
