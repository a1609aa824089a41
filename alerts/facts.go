package alerts

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/advice"
	"github.com/honeyant/honeyant/internal/host/kubelet"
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

	Encryption string `json:"encryption,omitempty"` // on or off; an older program does not tell

	Stored int64           `json:"stored_bytes,omitempty"` // in its stores, after compression
	Cache  advice.CacheUse `json:"cache,omitzero"`         // since the daemon was started, for a month at most

	OpenFiles int `json:"open_files,omitempty"`   // estimated from the room that their notes take
	Chunks    int `json:"store_chunks,omitempty"` // in the store that has the most

	Missing *[]MissingMount `json:"missing_mounts,omitempty"` // a pointer keeps Facts comparable
	Lost    *Losses         `json:"lost_writes,omitempty"`    // of Held, written data of the last day
	Held    *Losses         `json:"held_losses,omitempty"`    // not in the record of losses yet
}

// ReadFacts reads them from the kernel; what cannot be read stays empty.
func ReadFacts(dir string) Facts {
	var f Facts
	if file, err := os.Open("/proc/stat"); err == nil {
		f.readTimes(file)
		file.Close()
	}
	if file, err := os.Open("/proc/net/dev"); err == nil {
		f.Sent, f.Received = netBytes(file, isDevice)
		file.Close()
	}
	f.readMemory()
	f.DiskStall = readDiskStall()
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
		f.DiskLow = int64(fs.Bavail) * fs.Bsize
		f.DiskAll = int64(fs.Blocks-fs.Bfree)*fs.Bsize + f.DiskLow // as df reckons: without what only root may use
		f.DiskNeeds = kubelet.Here.Needs(dir, int64(fs.Blocks)*fs.Bsize)
	}
	return f
}

// userHZ is the unit of /proc/stat: a hundredth of a second on every architecture that Go runs on.
const userHZ = time.Second / 100

// readTimes reads /proc/stat (proc(5)).
func (f *Facts) readTimes(in io.Reader) {
	for s := bufio.NewScanner(in); s.Scan(); {
		fields := strings.Fields(s.Text())
		if len(fields) < 2 {
			continue
		}
		if strings.HasPrefix(fields[0], "cpu") && fields[0] != "cpu" {
			f.CPUs++
		}
		switch fields[0] {
		case "cpu": // user nice system idle iowait irq softirq steal; guests are in user
			for i, text := range fields[1:] {
				ticks, _ := strconv.ParseInt(text, 10, 64)
				switch i {
				case 0, 1, 2, 5, 6:
					f.Busy += time.Duration(ticks) * userHZ
				case 7:
					f.Stolen = time.Duration(ticks) * userHZ
				}
			}
		case "btime":
			if at, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
				f.Booted = time.Unix(at, 0).UTC()
			}
		}
	}
}

// readMemory reads /proc/meminfo, and from /proc/vmstat what went from and to disks.
func (f *Facts) readMemory() {
	const kib = 1024
	free := int64(0)
	each("/proc/meminfo", func(name string, n int64) {
		switch name {
		case "MemTotal:":
			f.Memory = n * kib
		case "MemAvailable:":
			free = n * kib
		}
	})
	f.MemoryUsed = f.Memory - free
	each("/proc/vmstat", func(name string, n int64) {
		if name == "pgpgin" || name == "pgpgout" {
			f.Moved += n * kib
		}
	})
}

// each reads a file of names and numbers.
func each(path string, take func(name string, n int64)) {
	file, err := os.Open(path)
	if err != nil {
		return
	}
	defer file.Close()
	for s := bufio.NewScanner(file); s.Scan(); {
		if fields := strings.Fields(s.Text()); len(fields) >= 2 {
			if n, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
				take(fields[0], n)
			}
		}
	}
}

// netBytes sums up what real network cards have sent and received, by /proc/net/dev.
func netBytes(in io.Reader, real func(name string) bool) (sent, received int64) {
	const out = 8 // after eight columns of what came in
	for s := bufio.NewScanner(in); s.Scan(); {
		name, rest, ok := strings.Cut(s.Text(), ":")
		fields := strings.Fields(rest)
		if !ok || len(fields) <= out || !real(strings.TrimSpace(name)) {
			continue
		}
		if n, err := strconv.ParseInt(fields[out], 10, 64); err == nil {
			sent += n
		}
		if n, err := strconv.ParseInt(fields[0], 10, 64); err == nil {
			received += n
		}
	}
	return sent, received
}

// isDevice tells a network card from bridges, tunnels and the like, whose bytes would count twice.
func isDevice(name string) bool {
	_, err := os.Stat("/sys/class/net/" + name + "/device")
	return err == nil
}
