package nfs

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"
)

const (
	smallFiles = 500
	bigMiB     = 256
	rounds     = 5
)

var phases = []string{"create/s", "stat+read/s", "unlink/s", "write MiB/s", "read MiB/s"}

// Measure returns the rate of each phase in a directory. Each begins with the client's cache empty.
func (*Agent) Measure(dir string, rates *[]float64) (err error) {
	data := make([]byte, 1<<20)
	rand.Read(data)
	name := func(i int) string { return fmt.Sprint(dir, "/", i) }
	phase := func(n int, step func(i int) error) {
		err = errors.Join(err, os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0))
		began := time.Now()
		for i := 0; i < n && err == nil; i++ {
			err = step(i)
		}
		*rates = append(*rates, float64(n)/time.Since(began).Seconds())
	}
	phase(smallFiles, func(i int) error { return os.WriteFile(name(i), data[:4000], 0o644) })
	phase(smallFiles, func(i int) error {
		_, err := os.ReadFile(name(i))
		return err
	})
	phase(smallFiles, func(i int) error { return os.Remove(name(i)) })
	f, failed := os.Create(name(0))
	if failed != nil {
		return failed
	}
	phase(bigMiB, func(i int) error {
		if _, err := f.Write(data); err != nil || i < bigMiB-1 {
			return err
		}
		return f.Sync()
	})
	f.Seek(0, io.SeekStart)
	phase(bigMiB, func(int) error {
		_, err := io.ReadFull(f, data)
		return err
	})
	return errors.Join(err, f.Close(), os.Remove(name(0)))
}

const ganeshaConfig = `NFS_CORE_PARAM { Protocols = 4; NFS_Port = 2060; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; }
NFSV4 { Graceless = true; Only_Numeric_Owners = true; RecoveryRoot = %s/recovery; }
EXPORT { Export_Id = 1; Path = %[1]s/local; Pseudo = /local; Access_Type = RW; Squash = None; SecType = sys; FSAL { Name = VFS; } }
`

func listening(address string) func() bool {
	return func() bool {
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	}
}

// ganesha mounts a local directory that nfs-ganesha serves.
func (l *lab) ganesha(t *testing.T) *process {
	need(t, "ganesha.nfsd")
	l.host.sh(t, "mkdir local recovery")
	must(t, os.WriteFile(l.dir+"/ganesha.conf", fmt.Appendf(nil, ganeshaConfig, l.dir), 0o644))
	p := start(t, l.dir+"/ganesha.log", "ganesha.nfsd", "-F", "-L", "STDERR", "-f", l.dir+"/ganesha.conf", "-p", l.dir+"/ganesha.pid")
	eventually(t, "ganesha listens", listening(serverIP+":2060"))
	l.mount(t, "/local", "ganesha", "vers=4.2,port=2060")
	return p
}

func (l *lab) processorSeconds(t *testing.T, all []*process) (sum float64) {
	for _, p := range all {
		ticks, err := strconv.Atoi(l.host.sh(t, "awk '{ print $14 + $15 }' /proc/%d/stat", p.Process.Pid))
		must(t, err)
		sum += float64(ticks) / 100
	}
	return sum
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// TestSpeed prints the figures of doc/nfs.md.
func TestSpeed(t *testing.T) {
	l := newLab(t).boot()
	ganesha := l.ganesha(t)
	l.host.sh(t, "mkdir m1/default m1/lazy-names")
	l.export(t, 1, "m1/lazy-names --no-root-squash --lazy-names")
	servers := []struct {
		dir       string
		processes []*process
		results   [6][]float64
	}{{dir: "ganesha", processes: []*process{ganesha}}, {dir: "nfs/default", processes: l.daemons[1:]}, {dir: "nfs/lazy-names", processes: l.daemons[1:]}}
	for range rounds {
		for i := range servers {
			s := &servers[i]
			var rates []float64
			before := l.processorSeconds(t, s.processes)
			must(t, l.guest.Call("Agent.Measure", "/tmp/"+s.dir, &rates))
			t.Logf("%s %.0f", s.dir, rates)
			for j, value := range append(rates, l.processorSeconds(t, s.processes)-before) {
				s.results[j] = append(s.results[j], value)
			}
		}
	}
	for j, phase := range append(phases, "processor s") {
		line := fmt.Sprintf("%-12s", phase)
		for _, s := range servers {
			line += fmt.Sprintf("  %s %.1f (%.0f to %.0f)", s.dir, median(s.results[j]), slices.Min(s.results[j]), slices.Max(s.results[j]))
		}
		t.Log(line)
	}
	for _, p := range []*process{ganesha, l.daemons[1], l.daemons[2]} {
		t.Log(p.Args[0], l.host.sh(t, "grep -E 'VmHWM|RssFile' /proc/%d/status | xargs", p.Process.Pid))
	}
}
