package docker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/filesystem/fuse/holder"
)

// unused needs an engine that has asked for no volume of the colony yet.
func (s *site) unused() {
	m := s.three
	m.docker("volume ls") // it has the driver from now on
	s.unusedInARestart(m)
	_, err := volumes.New("", api.NewClient(s.one.Dir)).Create(s.Context(), "learnt", volumes.Options{})
	s.colony.Must(err)
	s.one.do("sh", "-c", "echo from the colony >"+s.one.volume("learnt/file"))
	s.awaitNames(m, "learnt\n")
	m.Stop()
	s.colony.Until(limit, "the stand-in", func() bool { return m.has(pluginSocket) })
	m.docker("volume create hidden")
	s.want("without the daemon", m.docker("volume ls -q"), "hidden")
	m.refuses("is stopped", "run --rm -v learnt:/d", "cat /d/file")
	s.neverRetried(m)
	m.refuses("is stopped", "volume create -d honeyant new")
	s.unusedBeforeAMount(m)

	s.want("a volume that was named without the daemon", m.docker("run --rm -v learnt:/d", "cat /d/file"), "from the colony")
	m.docker("volume rm learnt")

	_, err = volumes.New("", api.NewClient(m.Dir)).Create(s.Context(), "hidden", volumes.Options{})
	s.colony.Must(err)
	if out, _ := m.try(m.Program, "doctor", "--dir", m.Dir); !strings.Contains(out, "have no copies: hidden\n") {
		s.Errorf("doctor does not name the local volume:\n%s", out)
	}
	m.docker("volume rm hidden")
	s.want("without the local volume", m.docker("volume inspect -f {{.Driver}} hidden"), "honeyant")
	m.docker("volume rm hidden")
}

func (s *site) neverRetried(m *machine) {
	s.Helper()
	if log, _ := os.ReadFile(m.engineLog()); strings.Contains(string(log), "Unable to connect to plugin") {
		s.Error("the engine has waited for the driver")
	}
}

// unusedBeforeAMount starts the stopped daemon in an outage, and kills it before it can mount. The
// holder that it has started for the engine then has to keep the mount and its unsynced writes.
func (s *site) unusedBeforeAMount(m *machine) {
	m.Cut(true)
	for range 2 { // the second daemon finds the holder
		m.Launch()
		s.colony.Until(limit, "the daemon and the holder", func() bool {
			return api.NewClient(m.Dir).Call(s.Context(), "mounts", nil, nil) == nil && holder.Listens(m.Dir)
		})
		m.docker("volume ls")
		m.Crash()
		m.docker("run --rm -v own:/d", "true")
		m.docker("volume rm own")
		s.neverRetried(m)
	}
	m.Cut(false)
	m.Start()
	s.colony.Until(limit, "the mount", func() bool { _, err := m.try("mountpoint", "-q", m.Mount); return err == nil })
	written, daemon := make(chan error, 1), fmt.Sprint(m.Daemon().Pid())
	go func() {
		_, err := m.try("sh", "-ec", `exec 3>"$0"; echo before >&3; kill -KILL $1; echo after >&3`, m.volume("learnt/unsynced"), daemon)
		written <- err
	}()
	s.colony.Until(limit, "the crash", func() bool { return !m.Running() })
	m.Start()
	s.colony.Must(<-written)
	s.one.await("learnt/unsynced", "before\nafter")
}

func (s *site) end(m *machine, how syscall.Signal) {
	if m.Signal(how); !m.Exited(limit) {
		s.Fatal("the daemon does not end")
	}
}

// unusedInARestart starts no daemon until the engine has had its answers.
func (s *site) unusedInARestart(m *machine) {
	elsewhere := volumes.New("", api.NewClient(s.one.Dir))
	for _, name := range []string{"gone", "theirs"} {
		_, err := elsewhere.Create(s.Context(), name, volumes.Options{})
		s.colony.Must(err)
	}
	s.awaitNames(m, "gone\ntheirs\n")
	s.colony.Must(elsewhere.Remove(s.Context(), "gone"))
	s.awaitNames(m, "theirs\n")
	for _, how := range []syscall.Signal{syscall.SIGKILL, syscall.SIGHUP} {
		s.end(m, how)
		m.docker("run --rm -v own:/d", "true")
		m.docker("volume ls")
		m.docker("volume rm own")
		m.Start()
		s.want("the mount has outlived the daemon", m.do("ls", m.volume("")), "theirs")
	}
	s.end(m, syscall.SIGHUP)
	driver := make(chan string)
	go func() {
		out, _ := m.try("docker", "volume", "inspect", "-f", "{{.Driver}}", "theirs")
		driver <- out
	}()
	s.colony.Until(limit, "a call that waits", func() bool { return len(m.calls()) == 1 })
	m.Start()
	s.want("a volume of the colony", <-driver, "honeyant")
	m.docker("volume rm theirs")
}

// stopped has an engine that uses volumes, but has never asked for "fresh".
func (s *site) stopped() {
	m := s.two
	s.three.docker("volume create -d honeyant fresh")
	s.one.do("sh", "-c", "echo from the colony >"+s.one.volume("fresh/file"))
	s.colony.Until(limit, "the new name", func() bool {
		names, _ := os.ReadFile(m.namesFile())
		return strings.Contains(string(names), "fresh\n")
	})
	m.docker("run -d --name running -v data:/d", "exec sleep 9999")
	m.Stop()
	s.colony.Until(limit, "the stand-in", func() bool { return m.has(pluginSocket) })
	m.refuses("is stopped", "run --rm -v fresh:/d", "true")
	m.refuses("is stopped", "run --rm -v data:/d", "true")
	m.refuses("is stopped", "volume rm fresh")
	m.docker("volume ls")
	m.docker("rm -f running")
	m.docker("run --rm -v /anonymous", "true")
	m.Start()
	s.want("the new volume", m.docker("run --rm -v fresh:/d", "cat /d/file"), "from the colony")
	s.want("the old one", m.docker("run --rm -v data:/d", "cat /d/file"), "from the image")

	m.Crash() // and the holder lets go, as after a minute
	s.colony.Until(limit, "the holder to end", func() bool {
		return !slices.ContainsFunc(m.Pids(), func(pid int) bool {
			line, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/cmdline"))
			return strings.HasSuffix(string(line), "\x00hold\x00") && syscall.Kill(pid, syscall.SIGTERM) == nil
		})
	})
	s.colony.Until(limit, "a stand-in after the holder", func() bool {
		_, err := m.askDriver("VolumeDriver.List")
		return err == nil
	})
	m.refuses("is stopped", "run --rm -v fresh:/d", "true")
	m.Start()
}

// awaitNames waits until the daemon of m has noted exactly these volumes.
func (s *site) awaitNames(m *machine, want string) {
	s.colony.Until(limit, fmt.Sprintf("the names %q", want), func() bool {
		names, err := os.ReadFile(m.namesFile())
		return err == nil && string(names) == want
	})
}

func (m *machine) namesFile() string { return filepath.Join(m.Dir, "docker.names") }

// askDriver makes a call as the engine would.
func (m *machine) askDriver(call string) (string, error) {
	return m.try("curl", "-sm20", "-d{}", "--unix-socket", pluginSocket, "http://plugin/"+call)
}

// calls returns the connections to the driver's socket, by inode.
func (m *machine) calls() []string {
	table, _ := os.ReadFile(fmt.Sprint("/proc/", m.keeper, "/net/unix"))
	return regexp.MustCompile(`03 +\d+ `+pluginSocket).FindAllString(string(table), -1)
}

// Two starts wait for their volumes while the daemon restarts, and then crashes.
func (s *site) restart() {
	m, names := s.two, []string{"left", "right"}
	started := make(chan string, len(names))
	for _, name := range names {
		m.docker("volume create -d honeyant " + name)
		s.one.do("sh", "-c", "echo "+name+" >"+s.one.volume(name+"/name"))
		m.docker("create --network host --name " + name + " -v " + name + ":/d:nocopy box cat /d/name")
		s.one.OK("owner", "take", s.one.volume(name))
	}
	for _, name := range names {
		go func() {
			out, _ := m.try("docker", "start", "-a", name)
			started <- name + " reads " + out
		}()
	}
	var calls []string
	same := 0
	s.colony.Until(limit, "two calls that wait", func() bool {
		before := calls
		if calls, same = m.calls(), same+1; len(calls) != 2 || !slices.Equal(calls, before) {
			same = 0
		}
		return same > 5
	})
	s.end(m, syscall.SIGHUP)
	m.Start()
	m.Crash()
	for _, name := range names {
		s.one.OK("owner", "release", s.one.volume(name))
	}
	m.Start()
	got := []string{<-started, <-started}
	slices.Sort(got)
	s.want("the containers", strings.Join(got, ", "), "left reads left, right reads right")
	m.docker("rm left right")
}
