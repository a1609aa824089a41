package differential

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// callLimit is far beyond the 30 s after which a mount gives up a call.
const callLimit = 3 * time.Minute

// A side is ext4 or the colony, with a process for each actor.
type side struct {
	t         *testing.T
	mounts    [machines]string
	processes map[actor]*process
	programs  int
}

type process struct {
	in   *json.Encoder
	out  *json.Decoder
	pipe *os.File // of out
}

func newSide(t *testing.T) *side {
	s := &side{t: t, processes: map[actor]*process{}}
	for user := range users {
		for machine := 1; machine <= machines; machine++ {
			s.processes[actor{user, machine}] = s.start(user)
		}
	}
	return s
}

// newExt4 uses the temporary directory, or an image in it.
func newExt4(t *testing.T) *side {
	s := newSide(t)
	dir, err := os.MkdirTemp("", "honeyant-ext4-")
	s.must(err)
	t.Cleanup(func() { s.must(os.RemoveAll(dir)) })
	var fs unix.Statfs_t
	s.must(errors.Join(os.Chmod(dir, 0o755), unix.Statfs(dir, &fs)))
	if fs.Type != unix.EXT4_SUPER_MAGIC || fs.Flags&unix.ST_NOEXEC != 0 {
		image := filepath.Join(dir, "image")
		s.must(localcluster.Run("mkfs.ext4", "-q", "-b", "4096", image, "512M"))
		s.must(localcluster.Run("mount", "-o", "loop", image, dir))
		t.Cleanup(func() { s.must(unix.Unmount(dir, unix.MNT_DETACH)) })
	}
	s.mounts = [machines]string{dir, dir, dir}
	return s
}

func (s *side) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *side) top(machine int) string {
	return filepath.Join(s.mounts[machine-1], fmt.Sprint(s.programs), "top")
}

// begin puts all actors into the empty directory of the next program.
func (s *side) begin() {
	s.programs++
	s.must(errors.Join(os.MkdirAll(s.top(1), 0o755), os.Chmod(filepath.Dir(s.top(1)), 0o755), os.Chmod(s.top(1), 0o777)))
	s.must(s.tellAll(func(who actor) call { return who.calls("enter", s.top(who.machine)) }))
}

// end closes and removes all that a program has left.
func (s *side) end() error {
	err := s.tellAll(func(who actor) call { return who.calls("leave") })
	return errors.Join(err, os.RemoveAll(filepath.Dir(s.top(1))))
}

func (s *side) tellAll(what func(actor) call) (err error) {
	for who := range s.processes {
		s.send(what(who), false)
	}
	for who := range s.processes {
		got := s.receive(what(who))
		if got.Errno != 0 {
			err = errors.Join(err, fmt.Errorf("%v: %v", what(who), got))
		}
	}
	return err
}

func (s *side) start(user string) *process {
	cmd := exec.Command("/proc/self/exe")
	// A signal of the Go runtime would interrupt calls.
	cmd.Env = []string{workerEnv + "=" + user, "GODEBUG=asyncpreemptoff=1", "GOMAXPROCS=1"}
	answers, answered, err := os.Pipe()
	s.must(err)
	defer answered.Close()
	cmd.Stdout, cmd.Stderr = answered, os.Stderr
	requests, err := cmd.StdinPipe()
	s.must(err)
	s.must(cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGKILL)
		go cmd.Wait() // a call that hangs ends only with the colony
		answers.Close()
	})
	return &process{in: json.NewEncoder(requests), out: json.NewDecoder(answers), pipe: answers}
}

func (s *side) send(c call, again bool) {
	s.must(s.processes[c.actor].in.Encode(request{c.name, c.args, again}))
}

func (s *side) receive(c call) (a answer) {
	p := s.processes[c.actor]
	err := errors.Join(p.pipe.SetReadDeadline(time.Now().Add(callLimit)), p.out.Decode(&a))
	if err != nil {
		s.t.Fatalf("no answer to %v in %s: %v", c, s.top(c.machine), err)
	}
	return a
}

func (s *side) ask(c call) answer {
	s.send(c, false)
	return s.receive(c)
}
