package edges

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/internal/released"
)

// patience bounds each command and wait: the host may be busy.
const patience = 5 * time.Minute

// colony is three machines. One of them makes all changes, and another one reads.
type colony struct {
	*localcluster.Colony
	t              *testing.T
	chance         *rand.Rand
	writer, reader *localcluster.Machine
	doors          *doors
	level          wire.Level
	endpoint       string // of a bucket
	dirs           int    // that newDir has made
}

func startColony(t *testing.T, seed uint64) *colony {
	c := &colony{t: t, level: released.Previous().Level, chance: rand.New(rand.NewPCG(seed, 0))}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ACCESS_KEY_ID", buckettest.Credentials.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", buckettest.Credentials.SecretKey)
	s3 := buckettest.New()
	s3.Put("linked/object", []byte("x"))
	c.endpoint = s3.Listen(t)
	c.Colony = localcluster.Start(t, localcluster.Options{Program: released.Program(t, released.Previous().Commit)})
	c.chooseRoles()
	c.await("the trash", func() error { return c.do("policy", "set", c.at("/"), "trash=7d") })
	return c
}

// chooseRoles lets a follower write, so that all values cross the network.
func (c *colony) chooseRoles() {
	c.reader = c.Leader(c.Machines[0])
	for _, m := range c.Machines {
		if m != c.reader {
			c.writer = m
		}
	}
}

// at turns a path in the volume into one on the writer's mount.
func (c *colony) at(path string) string { return c.writer.Mount + path }

// newDir makes an empty directory, and returns its path in the volume.
func (c *colony) newDir() string {
	c.dirs++
	dir := fmt.Sprintf("/%03d", c.dirs)
	c.Must(os.Mkdir(c.at(dir), 0o755))
	return dir
}

// refusal is an answer that blames the request, and not the colony.
type refusal struct{ error }

// run runs a command on the writer.
func (c *colony) run(args ...string) (out string, err error) {
	r, err := c.writer.Call(patience, args...)
	if strings.Contains(r.Errs, "run the command on the leader") {
		r, err = c.Leader(c.writer).Call(patience, args...)
	}
	if err != nil || r.Code == 0 {
		return r.Out, err
	}
	err = fmt.Errorf("honeyant %.20q exits with %d: %q", args, r.Code, brief(r.Out+r.Errs))
	if r.Code == exitRefused && !fromACodec.MatchString(r.Errs) {
		err = refusal{err}
	}
	return r.Out, err
}

// fromACodec finds the errors of a value that no check has stopped.
var fromACodec = regexp.MustCompile(`over the limit|wire\.|json:`)

func (c *colony) do(args ...string) error {
	_, err := c.run(args...)
	return err
}

func (c *colony) ask(answer any, args ...string) error {
	out, err := c.run(append(args, "--json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), answer)
}

// check reports an error, and goes on if the colony does.
func (c *colony) check(what string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Errorf("%s: %v", what, err)
		c.mustRun()
	}
}

func (c *colony) mustRun() {
	for _, m := range c.Machines {
		if !m.Running() {
			c.t.Fatalf("the daemon of %s has ended", m.Name)
		}
	}
}

// await tries until it succeeds.
func (c *colony) await(what string, try func() error) {
	c.t.Helper()
	deadline := time.Now().Add(patience)
	for err := try(); err != nil; err = try() {
		c.mustRun()
		if time.Now().After(deadline) {
			c.t.Fatalf("waited in vain for %s: %v", what, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// holds compares what the reader finds at a path.
func (c *colony) holds(path string, want tree) error {
	got, err := readTree(c.reader.Mount + path)
	if err != nil {
		return err
	}
	return got.differs(want)
}

func (c *colony) awaitVoters() {
	c.await("three voters", func() error {
		for _, m := range c.Machines {
			if n := m.Voters(); n < len(c.Machines) {
				return fmt.Errorf("%s knows %d", m.Name, n)
			}
		}
		return nil
	})
	c.chooseRoles()
}

func (c *colony) awaitExit(m *localcluster.Machine) {
	if !m.Exited(patience) {
		c.t.Fatalf("the daemon of %s does not end", m.Name)
	}
}

// upgrade replaces the daemons one by one, and raises the format level.
func (c *colony) upgrade(program string) {
	for _, m := range c.Machines {
		m.Signal(syscall.SIGHUP)
		c.awaitExit(m)
		m.Program = program
		m.Start()
		m.AwaitMount()
		c.awaitVoters()
	}
	c.level = wire.Newest
	c.await("the newest formats", func() error {
		if err := c.do("upgrade", "--finish"); err != nil {
			return err
		}
		if out, err := c.run("upgrade"); !strings.Contains(out, "nothing to do") {
			return errors.Join(err, errors.New(out))
		}
		return nil
	})
}

// restoreBackup makes a backup, loses all metadata, and restores it.
func (c *colony) restoreBackup() {
	c.Must(c.do("backup", "now", "--accept-smaller"))
	c.check("the drill", c.do("backup", "verify"))
	for _, m := range c.Machines {
		m.Signal(syscall.SIGTERM)
	}
	for _, m := range c.Machines {
		c.awaitExit(m)
		m.Erase("raft", "meta")
	}
	c.Must(c.do("backup", "restore", "--yes"))
	c.writer.Start()
	for _, m := range c.Machines {
		if m != c.writer {
			m.Start()
		}
	}
	c.reader.AwaitMount()
}

// checkLists runs the commands that show many paths.
func (c *colony) checkLists() {
	for _, line := range []string{"trash ls", "snapshot ls", "snapshot schedule", "quota ls", "owner ls", "losses"} {
		out, err := c.run(strings.Fields(line)...)
		c.check(line, err)
		if strings.ContainsAny(out, "\x00\x01\x1b\r") {
			c.t.Errorf("%s prints control characters", line)
		}
		c.check(line, c.ask(new(any), strings.Fields(line)...))
	}
}

var badLogLine = regexp.MustCompile(`.*(panic|consensus halted|over the limit).*`)

// checkHealth expects a colony that has taken no harm.
func (c *colony) checkHealth() {
	c.checkLists()
	c.check("losses", c.do("losses", "ack"))
	c.await("a clean fsck", func() error { return c.do("fsck") })
	var jobs []api.WorkerStatus
	c.check("jobs", c.ask(&jobs, "worker", "ls"))
	for _, j := range jobs {
		if j.Error != "" {
			c.t.Errorf("the job %s: %q", j.Name, brief(j.Error))
		}
	}
	for _, m := range c.Machines {
		_, err := m.Status()
		c.check("status", err)
		log, err := os.ReadFile(m.Log)
		c.Must(err)
		if line := badLogLine.Find(log); line != nil {
			c.t.Errorf("%s logs %q", m.Name, brief(string(line)))
		}
	}
}

// exitRefused is the exit code of a command that has changed nothing.
const exitRefused = 2
