package proc

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// Sysctl returns a kernel parameter such as kernel/osrelease, or "" if there is none.
func Sysctl(name string) string { return strings.TrimSpace(read("/proc/sys/" + name)) }

// BootID returns a name for this boot of the machine, or "".
func BootID() string { return Sysctl("kernel/random/boot_id") }

// UbuntuSignature returns Ubuntu's description of its kernel, and "" on other systems.
func UbuntuSignature() string { return read("/proc/version_signature") }

// OpenVZ reports whether the kernel is that of OpenVZ.
func OpenVZ() bool {
	_, err := os.Stat("/proc/vz")
	return err == nil
}

// CPUInfo returns the description of the processors, in lines of "name : value".
func CPUInfo() string { return read("/proc/cpuinfo") }

// Times are the sums over all processors since boot.
type Times struct {
	Busy, Idle, IOWait, Stolen time.Duration
	CPUs                       int
	Booted                     time.Time
}

// ReadTimes returns the zero value if the times are unknown.
func ReadTimes() Times { return parseTimes(read("/proc/stat")) }

func parseTimes(text string) (t Times) {
	for line := range strings.Lines(text) {
		switch name, rest, _ := strings.Cut(line, " "); {
		case name == "cpu": // the time of guests is in user
			var user, nice, system, idle, iowait, irq, softirq, steal time.Duration
			_, _ = fmt.Sscan(rest, &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal) // missing ones stay 0
			t.Busy, t.Idle, t.IOWait, t.Stolen = (user+nice+system+irq+softirq)*Tick, idle*Tick, iowait*Tick, steal*Tick
		case strings.HasPrefix(name, "cpu"):
			t.CPUs++
		case name == "btime":
			t.Booted = time.Unix(number(strings.TrimSpace(rest)), 0).UTC()
		}
	}
	return t
}

// Load returns the load average of the last minute, and the ID of the last process or thread that
// was started. Both are 0 if unknown.
func Load() (average float64, newest int) {
	var skip string
	_, _ = fmt.Sscan(read("/proc/loadavg"), &average, &skip, &skip, &skip, &newest)
	return average, newest
}

// Memory returns the machine's memory in bytes, and how much of it programs can still get.
func Memory() (total, available int64) {
	f := Fields(read("/proc/meminfo"))
	return int64(f.Number("MemTotal", 10) << 10), int64(f.Number("MemAvailable", 10) << 10)
}

// DiskBytes returns how much went from and to disks since boot.
func DiskBytes() (moved int64) {
	for line := range strings.Lines(read("/proc/vmstat")) {
		if name, kib, _ := strings.Cut(strings.TrimSpace(line), " "); name == "pgpgin" || name == "pgpgout" {
			moved += number(kib) << 10
		}
	}
	return moved
}

// DiskTimes returns how long each disk has been busy.
func DiskTimes() map[string]time.Duration {
	const name, busy = 2, 12
	all := map[string]time.Duration{}
	for line := range strings.Lines(read("/proc/diskstats")) {
		if f := strings.Fields(line); len(f) > busy && !strings.HasPrefix(f[name], "loop") && !strings.HasPrefix(f[name], "ram") {
			all[f[name]] = time.Duration(number(f[busy])) * time.Millisecond
		}
	}
	return all
}

// DiskStall returns the share of the last minute in which all programs waited for disks.
func DiskStall() (share float64, known bool) {
	_, full, _ := strings.Cut(read("/proc/pressure/io"), "full ")
	_, err := fmt.Sscanf(full, "avg10=%f avg60=%f", new(float64), &share)
	return share / 100, err == nil
}

// NetBytes returns what the chosen network interfaces have sent and received.
func NetBytes(chosen func(name string) bool) (sent, received int64) {
	return parseNetBytes(read("/proc/net/dev"), chosen)
}

func parseNetBytes(text string, chosen func(name string) bool) (sent, received int64) {
	const out = 8 // after eight columns of what came in
	for line := range strings.Lines(text) {
		name, rest, _ := strings.Cut(line, ":")
		if f := strings.Fields(rest); len(f) > out && chosen(strings.TrimSpace(name)) {
			sent, received = sent+number(f[out]), received+number(f[0])
		}
	}
	return sent, received
}

// MemoryKills returns how many processes the kernel has ended for lack of memory since boot.
func MemoryKills() uint64 {
	return Fields(strings.ReplaceAll(read("/proc/vmstat"), " ", ":")).Number("oom_kill", 10)
}
