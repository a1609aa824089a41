package nfs

import (
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const rounds = 5

var phases = []string{"create/s", "stat+read/s", "unlink/s", "write MiB/s", "read MiB/s"}

func (l *lab) measure(t *testing.T, dir string) (rates []float64) {
	for text := range strings.FieldsSeq(l.guest.sh(t, "python3 -S %s/../test/nfs/speed.py %s", l.bin, dir)) {
		rate, err := strconv.ParseFloat(text, 64)
		must(t, err)
		rates = append(rates, rate)
	}
	return rates
}

// smbRates returns the MiB/s of smbclient's put and get, and the small files that it puts per
// second.
func (l *lab) smbRates(t *testing.T, client string) (rates [3]float64) {
	for i, command := range []string{"put big", "get big /dev/null", "prompt; lcd small; mput *"} {
		began := time.Now()
		l.host.sh(t, "%s -c '%s'", client, command)
		rates[i] = 256 / time.Since(began).Seconds()
	}
	l.host.sh(t, "%s -c 'del *'; sync", client)
	return rates
}

// TestSpeedOfSMB prints a table of doc/internals/measurements.md.
func TestSpeedOfSMB(t *testing.T) {
	l := newLab(t)
	client := l.samba(t, "colony")
	l.host.sh(t, `mkdir local small; sed 's|m2/colony|local|; s|^.colony.|[local]|' shares.conf >>smb.conf
		head -c 256M /dev/urandom >big; head -c 1024000 big | split -b 4000 - small/`)
	var results [2][3][]float64
	for range rounds {
		for i, share := range []string{"local", "colony"} {
			for j, rate := range l.smbRates(t, strings.TrimSuffix(client, "colony")+share) {
				results[i][j] = append(results[i][j], rate)
			}
		}
	}
	fmt.Println("| smbclient, login included | Samba, local disk | Samba, colony |\n|---|---|---|")
	for j, phase := range []string{"write MiB/s", "read MiB/s", "create/s"} {
		fmt.Printf("| %s | %.0f | %.0f |\n", phase, median(results[0][j]), median(results[1][j]))
	}
	t.Logf("processor s of the daemons for a round: %.1f", l.processorSeconds(t, l.daemons())/rounds)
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
	need(t, "ganesha.nfsd", "python3")
	l.host.sh(t, "mkdir local recovery")
	must(t, os.WriteFile(l.dir+"/ganesha.conf", fmt.Appendf(nil, ganeshaConfig, l.dir), 0o644))
	p := start(t, l.dir+"/ganesha.log", "ganesha.nfsd", "-F", "-L", "STDERR", "-f", l.dir+"/ganesha.conf", "-p", l.dir+"/ganesha.pid")
	eventually(t, "ganesha listens", listening(serverIP+":2060"))
	l.mount(t, "/local", "ganesha", "vers=4.2,port=2060")
	return p
}

func (l *lab) processorSeconds(t *testing.T, all []*exec.Cmd) (sum float64) {
	for _, p := range all {
		ticks, err := strconv.Atoi(l.host.sh(t, "awk '{ print $14 + $15 }' /proc/%d/stat", p.Process.Pid))
		must(t, err)
		sum += float64(ticks) / 100
	}
	return sum
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// TestSpeed prints a table of doc/internals/measurements.md.
func TestSpeed(t *testing.T) {
	l := newLab(t).boot()
	ganesha := l.ganesha(t)
	l.host.sh(t, "mkdir m1/default m1/lazy-names")
	l.export(t, 1, "m1/lazy-names --no-root-squash --lazy-names")
	servers := []struct {
		dir       string
		processes []*exec.Cmd
		results   [6][]float64
	}{{dir: "ganesha", processes: []*exec.Cmd{ganesha.Cmd}}, {dir: "nfs/default", processes: l.daemons()}, {dir: "nfs/lazy-names", processes: l.daemons()}}
	for range rounds {
		for i := range servers {
			s := &servers[i]
			before := l.processorSeconds(t, s.processes)
			rates := l.measure(t, s.dir)
			t.Logf("%s %.0f", s.dir, rates)
			for j, value := range append(rates, l.processorSeconds(t, s.processes)-before) {
				s.results[j] = append(s.results[j], value)
			}
		}
	}
	fmt.Println("| NFS 4.2 | nfs-ganesha, local disk | Honeyant | with `--lazy-names` |\n|---|---|---|---|")
	for j, phase := range append(phases, "processor s") {
		fmt.Printf("| %s |", phase)
		for _, s := range servers {
			fmt.Printf(" %.4g |", math.Round(10*median(s.results[j]))/10)
		}
		fmt.Println()
	}
	t.Log(l.guest.sh(t, "%s", `awk '/fstype nfs/ { printf "\n%s, ms a call:", $5 } /^[ \t]*[A-Z]+:/ && $2 > 500 { printf " %s %.2f", $1, $8 / $2 }' /proc/self/mountstats`))
	for _, p := range append([]*exec.Cmd{ganesha.Cmd}, l.daemons()[:2]...) {
		t.Log(p.Args[0], l.host.sh(t, "grep -E 'VmHWM|RssFile' /proc/%d/status | xargs", p.Process.Pid))
	}
}
