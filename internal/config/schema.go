package config

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/parse"
)

// A field is one key of the file: how to explain, read and write it.
type field[T any] struct {
	key     string
	comment string // lines without #
	set     func(*T, any) error
	doubt   func(any) string // about a value that set has taken; may be nil
	text    func(*T) string  // as TOML
}

// fields lists the keys of the file in the order in which Write shows them.
func fields() []field[Config] {
	return []field[Config]{
		text("name", "This machine's display name. Default: its host name.\nOnly init and join read it. To rename a member: honeyant node label NODE --name NAME", func(c *Config) *string { return &c.Name }),
		text("listen", "The address and port on which the daemon listens for other machines.", func(c *Config) *string { return &c.Listen }),
		text("advertise", "The address that other machines connect to. Set it with a forwarded port or several networks.\nA host, an IP address or a URL. Without a port, it has that of listen.\n\"nat\": nobody can connect to this machine, so it opens all connections itself.\nDefault: detected by init or join, and kept in the file \"address\" while the machine has it.", func(c *Config) *string { return &c.Advertise }),
		text("zone", "Give machines that fail together (one host, rack or data centre) the same zone.\nCopies go to different zones where possible.", func(c *Config) *string { return &c.Zone }),
		size("memory", "Memory cap of the daemon. \"auto\": 20 % of the machine's RAM, at least 96MiB.", func(c *Config) *Size { return &c.Memory }),
		size("metadata_reserve", "Disk space that stores leave free for metadata. \"auto\": 5 % of the disk, at least 512MiB.", func(c *Config) *Size { return &c.MetadataReserve }),
		flag("compress", "Compress new file data in this machine's stores where that saves a quarter or more.", func(c *Config) *bool { return &c.Compress }),
		text("key_file", "Encrypt what this machine stores with the key in this file. Once set, the machine does not\nstart without that key. See `honeyant help encryption`.", func(c *Config) *string { return &c.KeyFile }),
		capacity("cache", "Size of the disk cache for data read from buckets and other machines; \"0\" for none.\n\"auto\": 10 % of the disk, at most 10GiB, and only for buckets if this machine has a store.", func(c *Config) *Size { return &c.Cache }),
		text("cache_dir", "Directory of the disk cache. It may be relative to the node's directory.", func(c *Config) *string { return &c.CacheDir }),
		duration("down_after", "A machine that is silent for this long is down: reads and writes avoid it.\nThe leader's value applies, so keep it the same on all machines.", func(c *Config) *time.Duration { return &c.DownAfter }),
		duration("out_after", "After this much silence, a machine's data is re-created elsewhere.\nKeep it the same on all machines.", func(c *Config) *time.Duration { return &c.OutAfter }),
		duration("backup_every", "How often the leader backs up the metadata into the stores.\nKeep it the same on all machines.", func(c *Config) *time.Duration { return &c.BackupEvery }),
		duration("far_every", "How often far copies, and the backups in buckets that hold copies, follow changes.\nKeep it the same on all machines.", func(c *Config) *time.Duration { return &c.FarEvery }),
		duration("flush_interval", "Writes without fsync become durable within this time.", func(c *Config) *time.Duration { return &c.FlushInterval }),
		duration("call_deadline", "A file call fails with EIO if the colony does not answer within this time.", func(c *Config) *time.Duration { return &c.CallDeadline }),
		flag("kernel_cache", "Let the kernel cache names and attributes, so that a repeated stat\nneeds no request. Needs root. See `honeyant help posix`.", func(c *Config) *bool { return &c.KernelCache }),
		flag("lazy_mtime", "Speed up databases. In return, stat on this machine may show an earlier mtime of a file\nthat is being read and written. See `honeyant help posix`.", func(c *Config) *bool { return &c.LazyMtime }),
		flag("inotify", "Tell programs that watch files on this machine about changes made on others. Needs root.\nSee `honeyant help inotify`.", func(c *Config) *bool { return &c.Inotify }),
		text("fuse_transport", "Has no effect: file calls reach the daemon over /dev/fuse.", func(c *Config) *string { return &c.FUSETransport }),
		flag("docker", "Offer the volume driver \"honeyant\" to Docker on this machine. Needs root and a mount.\nSee `honeyant help docker`.", func(c *Config) *bool { return &c.Docker }),
		text("metrics", "Serve Prometheus metrics at /metrics on this address, such as \"10.0.0.1:9168\". Anyone who\ncan reach it can read them. Empty: only on the command socket.", func(c *Config) *string { return &c.Metrics }),
		text("log", "The lowest level that is logged: debug, info, warn or error.", func(c *Config) *string { return &c.LogLevel }),
	}
}

// Keys of the tables.
const (
	keyStores = "stores"
	keyMounts = "mounts"
)

func storeFields() []field[Store] {
	return []field[Store]{
		text("path", "", func(s *Store) *string { return &s.Path }),
		capacity("capacity", "", func(s *Store) *Size { return &s.Capacity }),
	}
}

func mountFields() []field[Mount] {
	return []field[Mount]{
		text("volume", "", func(m *Mount) *string { return &m.Volume }),
		text("path", "", func(m *Mount) *string { return &m.Path }),
		flag("suid", "", func(m *Mount) *bool { return &m.SetUID }),
		flag("dev", "", func(m *Mount) *bool { return &m.Devices }),
	}
}

const (
	storesComment = "One [[stores]] table for each directory that holds file data; \"stores = []\" for none.\npath may be relative to the node's directory. capacity limits the space used: \"auto\" is the\nwhole disk except a reserve, and \"0\" moves the store's data to other stores."
	mountsComment = "One [[mounts]] table for each volume to mount at start. suid = true honours setuid bits,\nand dev = true allows device files; a chroot needs both."
)

// capacity is a size of which 0 is none, as for --capacity.
func capacity[T any](key, comment string, at func(*T) *Size) field[T] {
	f := size(key, comment, at)
	set, text := f.set, f.text
	f.set = func(s *T, v any) error {
		err := set(s, v)
		if err == nil && *at(s) == 0 && !isAuto(v) {
			*at(s) = NoCapacity
		}
		return err
	}
	f.text = func(s *T) string {
		if *at(s) == NoCapacity {
			return quote("0")
		}
		return text(s)
	}
	return f
}

// text is a string key.
func text[T any](key, comment string, at func(*T) *string) field[T] {
	return field[T]{
		key: key, comment: comment,
		set: func(c *T, v any) error {
			s, ok := v.(string)
			if !ok {
				return fmt.Errorf("expected a quoted string, not %v", v)
			}
			*at(c) = s
			return nil
		},
		text: func(c *T) string { return quote(*at(c)) },
	}
}

// size is a key of bytes, 0 being "auto".
func size[T any](key, comment string, at func(*T) *Size) field[T] {
	return field[T]{
		key: key, comment: comment,
		set: func(c *T, v any) error {
			if isAuto(v) {
				*at(c) = 0
				return nil
			}
			if n, ok := v.(int64); ok && n < 0 {
				return fmt.Errorf("a size cannot be negative: %d", n)
			}
			size, err := parse.ReadSize(fmt.Sprint(v))
			if _, float := v.(float64); float || err != nil {
				return errors.New(cmp.Or(size.Doubt, fmt.Sprintf(`%q is not a size: use "auto", "20GiB", "500MB" or a number of bytes`, fmt.Sprint(v))))
			}
			*at(c) = Size(size.Bytes)
			return nil
		},
		doubt: func(v any) string { // even an absurd size must not stop a daemon that ran with it
			size, _ := parse.ReadSize(fmt.Sprint(v))
			return size.Doubt
		},
		text: func(c *T) string {
			if *at(c) == 0 {
				return `"auto"`
			}
			return quote((*at(c)).String())
		},
	}
}

func isAuto(v any) bool { return strings.EqualFold(fmt.Sprint(v), "auto") }

// duration is a key of time.
func duration[T any](key, comment string, at func(*T) *time.Duration) field[T] {
	return field[T]{
		key: key, comment: comment,
		set: func(c *T, v any) error {
			if s, ok := v.(string); ok {
				if d, err := ParseDuration(s); err == nil {
					*at(c) = d
					return nil
				}
			}
			return fmt.Errorf(`%q is not a duration: use a unit, as in "10s", "5m" or "2d"`, fmt.Sprint(v))
		},
		doubt: func(v any) string { return parse.DurationDoubt(fmt.Sprint(v)) },
		text:  func(c *T) string { return quote(DurationText(*at(c))) },
	}
}

// flag is a key that is true or false.
func flag[T any](key, comment string, at func(*T) *bool) field[T] {
	return field[T]{
		key: key, comment: comment,
		set: func(c *T, v any) error {
			b, ok := v.(bool)
			if !ok {
				return fmt.Errorf("expected true or false, not %v", v)
			}
			*at(c) = b
			return nil
		},
		text: func(c *T) string { return fmt.Sprint(*at(c)) },
	}
}

// quote writes a TOML basic string.
func quote(s string) string {
	b := []byte{'"'}
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < 0x20 || r == 0x7f:
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = append(b, string(r)...)
		}
	}
	return string(append(b, '"'))
}
