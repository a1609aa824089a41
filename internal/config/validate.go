package config

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// maxLabel is the longest name of a machine, zone or volume.
const maxLabel = 63

// Validate returns nil, or an Invalid error that wraps all Faults. It does not check that
// directories are usable.
func (c *Config) Validate() error { return c.faults().err("config.Validate", c.Dir) }

func (c *Config) faults() Faults {
	var f Faults
	if fault := label(c.Name); fault != "" {
		f.add("name", "%s", fault)
	}
	if fault := label(c.Zone); c.Zone != "" && fault != "" {
		f.add("zone", "%s", fault)
	}
	if _, fault := hostPort(c.Listen); fault != "" {
		f.add("listen", "%s", fault)
	}
	if c.Advertise == seen {
		f.add("advertise", "only honeyant join can find the address that the colony sees: write that address, or \"nat\"")
	} else if c.Advertise != "" && c.Advertise != honeyant.NAT {
		host, fault := hostPort(c.Advertise)
		if ip, err := netip.ParseAddr(host); fault == "" && (host == "" || err == nil && ip.IsUnspecified()) {
			fault = fmt.Sprintf("other machines cannot connect to %q: use this machine's own address", c.Advertise)
		}
		if fault != "" {
			f.add("advertise", "%s", fault)
		}
	}
	if _, fault := hostPort(c.Metrics); c.Metrics != "" && fault != "" {
		f.add("metrics", "%s", fault)
	}
	if c.KeyFile != "" && !filepath.IsAbs(c.KeyFile) {
		f.add("key_file", "use the absolute path of the file that holds the key")
	}
	if c.Cache > 0 && c.Cache < 16*mib {
		f.add("cache", "%v is too little: use at least 16MiB, \"auto\", or \"0\" for none", c.Cache)
	}
	c.memoryFaults(&f)
	c.timeFaults(&f)
	c.storeFaults(&f)
	c.mountFaults(&f)
	if !slices.Contains([]string{"auto", "uring", "uring-direct", "dev"}, c.FUSETransport) {
		f.add("fuse_transport", "%q is not a transport: use auto, uring, uring-direct or dev", c.FUSETransport)
	}
	if !slices.Contains([]string{"debug", "info", "warn", "error"}, c.LogLevel) {
		f.add("log", "%q is not a level: use debug, info, warn or error", c.LogLevel)
	}
	return f
}

func (c *Config) memoryFaults(f *Faults) {
	if c.Memory != 0 && c.Memory < MinMemory {
		f.add("memory", "%v is too little: use at least %v", c.Memory, Size(MinMemory))
	}
	if ram := machineMemory(); ram > MinMemory && int64(c.Memory) > ram {
		f.add("memory", "%v is more than this machine has (%v): use less, or \"auto\"", c.Memory, Size(ram/mib*mib))
	}
	if c.MetadataReserve < 0 || c.MetadataReserve > 0 && c.MetadataReserve < 64*mib {
		f.add("metadata_reserve", "%v is too little: use at least 64MiB, or \"auto\"", c.MetadataReserve)
	}
}

// durationRanges has the lowest and highest value of each duration key.
var durationRanges = map[string][2]time.Duration{
	"down_after":     {3 * time.Second, 10 * time.Minute},
	"out_after":      {10 * time.Second, 30 * 24 * time.Hour},
	"backup_every":   {time.Minute, 7 * 24 * time.Hour},
	"far_every":      {5 * time.Second, 24 * time.Hour},
	"flush_interval": {50 * time.Millisecond, time.Minute},
	"call_deadline":  {time.Second, time.Hour},
}

func (c *Config) timeFaults(f *Faults) {
	between := func(key string, d time.Duration) {
		if least, most := durationRanges[key][0], durationRanges[key][1]; d < least || d > most {
			f.add(key, "%s is out of range: use a value between %s and %s", DurationText(d), DurationText(least), DurationText(most))
		}
	}
	between("down_after", c.DownAfter)
	between("out_after", c.OutAfter)
	between("backup_every", c.BackupEvery)
	between("far_every", c.FarEvery)
	if c.OutAfter < c.DownAfter {
		f.add("out_after", "%s is less than down_after (%s): use a longer time", DurationText(c.OutAfter), DurationText(c.DownAfter))
	}
	between("flush_interval", c.FlushInterval)
	between("call_deadline", c.CallDeadline)
}

func (c *Config) storeFaults(f *Faults) {
	for i, s := range c.Stores {
		key := fmt.Sprintf("%s[%d].", keyStores, i)
		if s.Path == "" {
			f.add(key+"path", "name the directory that holds the data")
		}
		if s.Capacity < mib && s.Capacity != 0 && s.Capacity != NoCapacity {
			f.add(key+"capacity", "%v is too little: use at least 1MiB, or \"auto\"", s.Capacity)
		}
		for j, other := range c.Stores[:i] {
			if s.Path != "" && (within(s.Path, other.Path) || within(other.Path, s.Path)) {
				f.add(key+"path", "%s and %s[%d] (%s) share a directory: choose another one", s.Path, keyStores, j, other.Path)
			}
		}
	}
}

func (c *Config) mountFaults(f *Faults) {
	for i, m := range c.Mounts {
		key := fmt.Sprintf("%s[%d].", keyMounts, i)
		if fault := label(m.Volume); fault != "" {
			f.add(key+"volume", "%s", fault)
		}
		if !filepath.IsAbs(m.Path) {
			f.add(key+"path", "%q is not an absolute path: use one such as /mnt/honeyant", m.Path)
			continue
		}
		if c.Dir != "" && filepath.IsAbs(c.Dir) && within(c.Dir, m.Path) {
			f.add(key+"path", "the node's own directory %s is inside it: mount elsewhere", c.Dir)
		}
		for j, s := range c.Stores {
			if s.Path != "" && within(s.Path, m.Path) {
				f.add(key+"path", "%s[%d] (%s) is inside it: mount elsewhere", keyStores, j, s.Path)
			}
		}
		for j, other := range c.Mounts[:i] {
			if filepath.Clean(m.Path) == filepath.Clean(other.Path) {
				f.add(key+"path", "%s[%d] is mounted there already: choose another directory", keyMounts, j)
			}
		}
	}
}

// within reports whether path is dir or lies below it.
func within(path, dir string) bool {
	path, dir = filepath.Clean(path), filepath.Clean(dir)
	return path == dir || dir == "/" || strings.HasPrefix(path, dir+"/")
}

// LabelFault returns what is wrong with the name of a machine, zone or volume; empty: nothing.
func LabelFault(s string) string { return label(s) }

// label returns what is wrong with a name, if anything.
func label(s string) string {
	switch {
	case s == "":
		return "say a name"
	case len(s) > maxLabel:
		return fmt.Sprintf("the name is longer than %d characters: choose a shorter one", maxLabel)
	case strings.ContainsFunc(s, func(r rune) bool { return !nameRune(r) }) || strings.ContainsRune("-._", rune(s[0])):
		return fmt.Sprintf("%q is not a valid name: use letters, digits, and - . _ inside", s)
	}
	return ""
}

func nameRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '.' || r == '_'
}

// maxAddress is the longest address that a heartbeat can carry, in bytes.
const maxAddress = 300

// hostPort returns the host of an address, and what is wrong with it, if anything.
func hostPort(s string) (host, fault string) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return "", fmt.Sprintf("%q is not an address: use HOST:PORT, such as 10.0.0.1:%s", s, DefaultPort)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", fmt.Sprintf("%q has no port from 1 to 65535: use HOST:PORT, such as 10.0.0.1:%s", s, DefaultPort)
	}
	if len(s) > maxAddress {
		return "", fmt.Sprintf("the address has %d bytes: use one of at most %d", len(s), maxAddress)
	}
	if strings.ContainsAny(host, " /") {
		return "", fmt.Sprintf("%q is not a host: use HOST:PORT, such as 10.0.0.1:%s", host, DefaultPort)
	}
	return host, ""
}
