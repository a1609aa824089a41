package torture

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/internal/cheap"
)

const (
	// callsEnd is how long a program may take to finish a step, whose calls may each wait 30 s.
	callsEnd = 3 * time.Minute
	// healLimit is how long a colony may take to be whole again.
	healLimit = 3 * time.Minute
)

type machine = localcluster.Machine

var needs = localcluster.Options{Namespaces: true, DiskMiB: 2048}

// colony plays the operator and systemd for one colony, over several rounds.
type colony struct {
	*localcluster.Colony
	*run
	t       *testing.T
	work    string // has the history and the programs' logs
	history history

	living   []*machine        // all but those whose fault never heals
	off      map[*machine]bool // their daemons are not to run
	full     map[*machine]bool
	harmed   map[*machine]bool       // their daemons may end by themselves
	daemons  []*localcluster.Process // the first of each machine
	prepared []workload
	timeline []string
	maimed   bool      // it has lost more machines than its files have copies
	endpoint string    // of its bucket
	past     *keepsake // with the flag far

	hardware map[*machine]*cheap.Hardware // if the run has cheap machines
}

func newColony(t *testing.T, r *run, size int) *colony {
	c := &colony{run: r, t: t, work: filepath.Join(r.dir, filepath.Base(t.Name())),
		off: map[*machine]bool{}, full: map[*machine]bool{}, harmed: map[*machine]bool{}}
	o := needs
	o.Machines, o.Program = size, r.program
	o.NAT = min(*behindNAT, max(1, size-2)) // with one relay, no machine may fail
	o.Prepare = func(m *machine) {
		m.Configure(func(cfg *config.Config) {
			if size > 3 { // so that it heals around a machine that never returns
				cfg.OutAfter = 15 * time.Second
			}
			cfg.FarEvery = 5 * time.Second
		})
	}
	if r.cheap {
		o.DiskMiB = 8192 // for many copies of a tree
		c.Colony, c.hardware = cheap.New(t, o)
	} else {
		c.Colony = localcluster.New(t, o)
	}
	c.living, c.history.path = c.Machines, filepath.Join(c.work, "history")
	c.Must(os.Mkdir(c.work, 0o755))
	c.Must(os.WriteFile(c.history.path, nil, 0o644))
	t.Cleanup(c.end)
	c.note("a colony of %d in %s", size, c.Dir)
	c.Found()
	if *delay > 0 {
		c.Delay(*delay)
	}
	for _, m := range c.Machines {
		c.daemons = append(c.daemons, m.Daemon())
	}
	c.awaitWhole()
	c.await(healLimit, "the newest format level", func() bool {
		r, err := c.Machines[0].Call(localcluster.CallLimit, "upgrade", "--finish")
		return err == nil && r.Code == 0
	})
	return c
}

// end keeps the evidence of a finding.
func (c *colony) end() {
	if c.t.Failed() {
		for _, m := range c.Machines {
			s, _ := m.Call(slack, "status", "--json")
			stacks, _ := output("", "curl", "-sm", "5", "--unix-socket", filepath.Join(m.Dir, api.SocketName), "http://honeyant/debug/pprof/goroutine?debug=2")
			os.WriteFile(filepath.Join(c.work, m.Name+".state"), []byte(s.Out+s.Errs+stacks), 0o644)
			localcluster.Run("cp", m.Log, c.work)
		}
		timeline := strings.Join(c.timeline, "\n") + "\n"
		os.WriteFile(filepath.Join(c.work, "timeline"), []byte(timeline), 0o644)
		c.t.Logf("timeline:\n%slogs and history: %s\nagain: %s", timeline, c.work, c.again)
	} else {
		defer os.RemoveAll(c.work)
	}
	for _, m := range c.Machines {
		m.Kill()
	}
}

// note adds to the timeline, with the time of the daemons' logs and that of the history.
func (c *colony) note(format string, args ...any) {
	line := fmt.Sprintf("%s %.3f %s", time.Now().Format("15:04:05.000"), now().Seconds(), fmt.Sprintf(format, args...))
	c.timeline = append(c.timeline, line)
	if testing.Verbose() && !c.quiet {
		fmt.Println(line)
	}
}

// found ends the test with a finding.
func (c *colony) found(format string, args ...any) {
	c.t.Helper()
	c.note("FINDING: "+format, args...)
	c.t.Fatalf(format, args...)
}

// within polls ready for so much fair time. Meanwhile it restarts daemons and keeps disks full.
func (c *colony) within(limit time.Duration, ready func() bool) bool {
	for began := now(); ; time.Sleep(2 * tick) {
		late := c.clock.Since(began) > limit
		if ready() {
			return true
		}
		if late {
			return false
		}
		for m := range c.full {
			m.FillDisk(true)
		}
		for _, m := range c.living {
			if c.off[m] || m.Running() {
				continue
			}
			if !c.harmed[m] {
				c.found("the daemon of %s ended for no reason", m.Name)
			}
			c.note("the daemon of %s ended and is started again", m.Name)
			time.Sleep(time.Second)
			m.Launch()
		}
	}
}

func (c *colony) await(limit time.Duration, what string, ready func() bool) {
	c.t.Helper()
	if !c.within(limit, ready) {
		c.checkHistory() // it may show the cause
		c.found("waited %s in vain for %s", limit, what)
	}
}

func (c *colony) pass(d time.Duration) { c.within(d, func() bool { return false }) }

// slowDown saves a thrifty run the processor time of programs, until end is called.
func (c *colony) slowDown() (end func()) {
	slow := filepath.Join(c.work, slowFile)
	if !c.thrifty || exists(slow) {
		return func() {}
	}
	c.Must(os.WriteFile(slow, nil, 0o644))
	return func() { os.Remove(slow) }
}

// powerOff kills a machine, and its disk loses what was not synced. Its cable is out meanwhile, so
// nobody hears its connections close.
func (c *colony) powerOff(m *machine) {
	c.off[m] = true
	m.Cut(true)
	m.Kill()
	m.LoseUnsynced()
}

func (c *colony) boot(m *machine) {
	m.Cut(false)
	m.Launch()
	delete(c.off, m)
}

// lacks says why status does not call the colony whole, or returns "".
func (c *colony) lacks() string {
	for _, m := range c.living {
		s, err := m.Status()
		if err != nil {
			return err.Error()
		}
		up := 0
		for _, n := range s.Nodes {
			if n.State == "up" && slices.ContainsFunc(c.living, func(m *machine) bool { return m.Name == n.Name }) {
				up++
			}
		}
		safe := s.CanLose >= 1 || c.oneRelay() && s.BesidesRelays >= 1 || len(c.living) == 1
		if len(c.living) == 2 {
			safe = strings.Contains(strings.Join(s.Summary, " "), "has everything that is acknowledged")
		}
		if !safe || up < len(c.living) || len(s.Mounts) == 0 || !c.maimed && s.Chunks.Lost+s.Chunks.UnderReplicated > 0 || !s.Heal.Current {
			return fmt.Sprintf("%s: %d up, %d mounts, %+v: %s %q", m.Name, up, len(s.Mounts), s.Chunks, s.Headline, s.Summary)
		}
	}
	return ""
}

// oneRelay reports whether the living machines behind NAT meet through one that must not fail.
func (c *colony) oneRelay() bool {
	relays := len(slices.DeleteFunc(slices.Clone(c.living), (*machine).BehindNAT))
	return relays == 1 && len(c.living) > 2
}

// lacksAfter waits until status calls the colony whole, or says why it does not.
func (c *colony) lacksAfter(limit time.Duration) (lack string) {
	hush := filepath.Join(c.work, hushFile)
	defer os.Remove(hush)
	defer c.slowDown()()
	c.within(limit, func() bool {
		if lack = c.lacks(); lack != "" {
			c.Must(os.WriteFile(hush, nil, 0o644))
			time.Sleep(3 * tick) // status costs the daemons time
		}
		return lack == ""
	})
	return lack
}

func (c *colony) awaitWhole() {
	c.t.Helper()
	if lack := c.lacksAfter(healLimit); lack != "" {
		c.found("the colony is not whole after %s: %s", healLimit, lack)
	}
}

// addBucket gives the colony a bucket as a store. It never fails, but a cut hides it.
func (c *colony) addBucket() { c.addBucketAt(buckettest.New()) }

func (c *colony) addBucketAt(server *buckettest.Server) {
	c.endpoint = c.Serve(server)
	m := c.living[0]
	c.await(healLimit, "a bucket with a backup", func() bool { // the leader may change meanwhile
		if err := c.onBucket(m, "store", "add", bucketURL); err != nil {
			c.note("%v", err)
			return false
		}
		r, err := m.Call(localcluster.CallLimit, "backup", "now") // store add does not wait long for one
		return err == nil && r.Code == 0
	})
}

const bucketURL = "s3://" + buckettest.Name

// onBucket runs a command that needs the bucket's address and access key.
func (c *colony) onBucket(m *machine, args ...string) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), callsEnd)
	defer cancel()
	cmd := m.Command(ctx, m.Program, append(args, "--endpoint", c.endpoint, "--dir", m.Dir)...)
	cmd.Env = []string{"AWS_ACCESS_KEY_ID=" + buckettest.Credentials.AccessKey, "AWS_SECRET_ACCESS_KEY=" + buckettest.Credentials.SecretKey,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_CONFIG_FILE=" + os.DevNull, "HOME=" + c.work}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", args[0], args[1], err, out)
	}
	return nil
}

// insist repeats a command until it succeeds: the leader may change, or not be elected yet.
func (c *colony) insist(m *machine, args ...string) (r localcluster.Result) {
	c.t.Helper()
	var err error
	if !c.within(healLimit, func() bool {
		r, err = m.Call(callsEnd, args...)
		return err == nil && r.Code == 0
	}) {
		c.found("honeyant %s on %s keeps failing: %v: %s%s", strings.Join(args, " "), m.Name, err, r.Out, r.Errs)
	}
	return r
}

// spawn starts a checked program on a machine. under is put before its command line.
func (c *colony) spawn(m *machine, p program, under ...string) *localcluster.Process {
	for _, m := range c.Machines {
		p.Machines = append(p.Machines, m.Name)
	}
	p.Machine, p.Next = m.Name, c.next(m).Name
	p.Mount, p.NodeDir, p.Honeyant, p.Work, p.Living = m.Mount, m.Dir, m.Program, c.work, len(c.living)
	p.Unbroken = len(c.living) == len(c.Machines) && !slices.ContainsFunc(c.daemons, func(d *localcluster.Process) bool { return d.Exited(0) })
	spec, _ := json.Marshal(p)
	self, err := os.Executable()
	c.Must(err)
	line := append(under, self, p.Workload, p.Task, p.Part) // arguments for ps
	cmd := m.Command(context.Background(), line[0], line[1:]...)
	cmd.Env = append(os.Environ(), programEnv+"="+string(spec), "GIT_CONFIG_GLOBAL="+os.DevNull)
	if strings.HasSuffix(p.Workload, "postgres") {
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWIPC} // a kill leaves no shared memory
	}
	return m.Spawn(cmd, c.log(m, p.Workload))
}

func (c *colony) log(m *machine, workload string) string {
	return filepath.Join(c.work, m.Name+"-"+workload+".log")
}

func (c *colony) next(m *machine) *machine {
	return c.living[(slices.Index(c.living, m)+1)%len(c.living)]
}

var goPanic = regexp.MustCompile(`(?m)(^panic|^fatal error|internal error: panic): .*`)

// checkHistory holds all that programs have recorded against the promises.
func (c *colony) checkHistory() {
	c.t.Helper()
	c.Must(c.history.update())
	if findings := judge(c.history.ops); len(findings) > 0 {
		c.found("%d in the history:\n%s", len(findings), strings.Join(findings[:min(5, len(findings))], "\n"))
	}
	for _, m := range c.Machines {
		log, err := os.ReadFile(m.Log)
		c.Must(err)
		if line := goPanic.Find(log); line != nil {
			c.found("the daemon of %s: %s", m.Name, bytes.TrimSpace(line))
		}
	}
}

func pick[T any](chance *rand.Rand, from []T) T { return from[chance.IntN(len(from))] }

func without(all []*machine, not ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(all), func(m *machine) bool { return slices.Contains(not, m) })
}
