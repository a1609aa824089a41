package config

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// FileName is the configuration file's name in the node's directory.
const FileName = "honeyant.toml"

// DefaultPort is the one port of a node.
const DefaultPort = "7268"

// Config is the configuration of one node. Relative paths are relative to Dir.
type Config struct {
	Dir     string // where it was loaded from; not part of the file
	Unknown Faults // keys of the file that this version does not have: misspelt, or of a newer one. They do nothing
	Doubts  Faults // sizes of the file that are probably slips. They apply

	Name      string // of this machine, for people
	Listen    string // host:port
	Advertise string // host:port where others reach this node, or honeyant.NAT; empty: see Address
	Zone      string // machines of a zone fail together; empty: one zone for all
	Stores    []Store
	Mounts    []Mount

	Memory          Size // cap of the daemon; 0: see MemoryBytes
	MetadataReserve Size // disk space kept for metadata; 0: see MetadataReserveOf

	Compress bool   // stores compress the chunks that shrink
	KeyFile  string // holds the key for encryption at rest; empty: none
	Cache    Size   // of the disk cache; 0: auto; NoCapacity: none
	CacheDir string

	DownAfter     time.Duration // silence until a node is down
	OutAfter      time.Duration // silence until a node's chunks are re-created elsewhere
	BackupEvery   time.Duration // how often the metadata are backed up into the stores
	FarEvery      time.Duration // how often far places get a recovery point
	FlushInterval time.Duration // how long written data may stay in memory without fsync
	CallDeadline  time.Duration // how long a file call waits when the cluster cannot be reached
	KernelCache   bool          // the kernel may keep names and attributes under leases
	LazyMtime     bool          // stat may show an earlier mtime of a file that is being read and written
	Docker        bool          // offer the volume driver to the Docker engine
	Inotify       bool          // changes made on other machines raise inotify events
	FUSETransport string        // has no effect
	LogLevel      string        // debug, info, warn, error
	Metrics       string        // host:port where Prometheus asks; empty: nowhere but on the command socket
}

// NoCapacity is that of a store which shares nothing; in the file it is "0".
const NoCapacity Size = -1

// Store is a directory of this machine that holds chunks.
type Store struct {
	Path     string
	Capacity Size // 0: all that the disk has, but for the reserve; NoCapacity: nothing
}

// Mount is a volume that the daemon mounts at start.
type Mount struct {
	Volume  string
	Path    string
	SetUID  bool // setuid programs run as their owner
	Devices bool // device files can be opened
}

// Default returns the configuration of a node whose file is empty or absent.
func Default() *Config {
	return &Config{
		Name: hostName(), Listen: "0.0.0.0:" + DefaultPort,
		Stores:    []Store{{Path: "store"}},
		DownAfter: 10 * time.Second, OutAfter: 10 * time.Minute,
		BackupEvery: time.Hour, FarEvery: time.Minute, FlushInterval: time.Second, CallDeadline: 30 * time.Second, KernelCache: true, Inotify: true,
		FUSETransport: "auto", LogLevel: "info", Compress: true, Docker: true, CacheDir: "cache",
	}
}

// Clone is a copy that shares nothing.
func (c *Config) Clone() *Config {
	d := *c
	d.Stores = append([]Store(nil), c.Stores...)
	d.Mounts = append([]Mount(nil), c.Mounts...)
	return &d
}

// resolve makes the paths absolute.
func (c *Config) resolve() {
	for i := range c.Stores {
		if p := c.Stores[i].Path; p != "" && !filepath.IsAbs(p) {
			c.Stores[i].Path = filepath.Join(c.Dir, p)
		}
	}
	for i := range c.Mounts {
		if c.Mounts[i].Volume == "" {
			c.Mounts[i].Volume = "main"
		}
	}
}

// hostName returns the machine's name, cut to what a node's name may be.
func hostName() string {
	name, err := os.Hostname()
	if err != nil {
		return "node"
	}
	name, _, _ = strings.Cut(name, ".")
	name = strings.Map(func(r rune) rune {
		if nameRune(r) {
			return r
		}
		return '-'
	}, name)
	name = strings.Trim(name[:min(len(name), maxLabel)], "-._")
	return cmp.Or(name, "node")
}
