package alerts

import (
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/host/diskspace"
	"github.com/honeyant/honeyant/internal/host/proc"
)

// Facts are what a machine's own node knows of it, for the leader. Counters count since the machine
// was started.
type Facts struct {
	Booted     time.Time     `json:"booted"`
	Since      time.Time     `json:"since"` // it is there since then at the latest
	Busy       time.Duration `json:"busy_ns"`
	Stolen     time.Duration `json:"stolen_ns"` // programs wanted it, the host gave it to others
	Own        time.Duration `json:"own_ns"`    // of Busy, the daemon's since the daemon was started
	Sent       int64         `json:"sent_bytes"`
	Received   int64         `json:"received_bytes,omitempty"`
	Moved      int64         `json:"moved_bytes,omitempty"` // from and to disks
	CPUs       int           `json:"cpus,omitempty"`
	Memory     int64         `json:"memory_bytes,omitempty"`
	MemoryUsed int64         `json:"memory_used_bytes,omitempty"`
	DiskAll    int64         `json:"disk_bytes"` // of the file system with the node's directory
	DiskLow    int64         `json:"disk_free_bytes"`
	DiskNeeds  int64         `json:"disk_needs_bytes,omitempty"` // with less free, a kubelet evicts pods
	DiskStall  float64       `json:"disk_stall,omitempty"`       // share of the last minute that all programs waited for disks
	Cloud      string        `json:"cloud,omitempty"`            // as the firmware and the cloud tell
	Plan       string        `json:"plan,omitempty"`

	Inodes diskspace.Count `json:"inodes,omitzero"` // of its disk that uses the greatest share

	Encryption string `json:"encryption,omitempty"` // on or off

	CallDeadline time.Duration `json:"call_deadline_ns,omitempty"` // as configured there

	Stored int64           `json:"stored_bytes,omitempty"` // in its stores, after compression
	Cache  advice.CacheUse `json:"cache,omitzero"`         // since the daemon was started, for a month at most

	OpenFiles int `json:"open_files,omitempty"`   // estimated from the room that their notes take
	Chunks    int `json:"store_chunks,omitempty"` // in the store that has the most

	Missing *[]MissingMount `json:"missing_mounts,omitempty"` // a pointer keeps Facts comparable
	Lost    *Losses         `json:"lost_writes,omitempty"`    // of Held, written data of the last day
	Held    *Losses         `json:"held_losses,omitempty"`    // not in the record of losses yet

	Unstored *Unstored  `json:"unstored,omitempty"`
	Mapped   *[]Mapping `json:"mappings,omitempty"`
	Clock    time.Time  `json:"clock,omitzero"` // its own, when it read them
	Told     time.Time  `json:"-"`              // when the leader got them, by its own clock
	Clones   *[]Clone   `json:"clones,omitempty"`

	Fenced *[]FencedProcess `json:"fenced_processes,omitempty"`
	Warned *[]WarnedProcess `json:"warned_processes,omitempty"`

	OddCopy OddCopy `json:"odd_copy,omitzero"`

	Hosting *spec.Report  `json:"hosting,omitempty"`
	Uptime  time.Duration `json:"uptime_ns,omitempty"` // of the daemon
}

// ReadFacts reads them from the kernel; what cannot be read stays empty.
func ReadFacts(dir string) Facts {
	times := proc.ReadTimes()
	total, available := proc.Memory()
	f := Facts{Booted: times.Booted, Busy: times.Busy, Stolen: times.Stolen, CPUs: times.CPUs, Memory: total, MemoryUsed: total - available, Moved: proc.DiskBytes()}
	f.Clock = time.Now().UTC()
	f.Sent, f.Received = proc.NetBytes(isDevice)
	f.DiskStall, _ = proc.DiskStall()
	f.Since = f.Booted
	if info, err := os.Stat(filepath.Join(dir, "honeyant.toml")); err == nil && (f.Since.IsZero() || info.ModTime().Before(f.Since)) {
		f.Since = info.ModTime()
	}
	var own syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &own) == nil {
		f.Own = time.Duration(own.Utime.Nano() + own.Stime.Nano())
	}
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) == nil {
		f.DiskLow = int64(fs.Bavail) * int64(fs.Bsize)
		f.DiskAll = int64(fs.Blocks-fs.Bfree)*int64(fs.Bsize) + f.DiskLow // as df reckons: without what only root may use
		f.DiskNeeds = diskspace.LocalKubelet.Needs(dir, int64(fs.Blocks)*int64(fs.Bsize))
	}
	return f
}

// isDevice tells a network card from bridges, tunnels and the like, whose bytes would count twice.
func isDevice(name string) bool {
	_, err := os.Stat("/sys/class/net/" + name + "/device")
	return err == nil
}
