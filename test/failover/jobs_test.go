package failover_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// shop is a static application on machines that allow services. Its release is not installed yet.
type shop struct {
	*localcluster.Colony
	t      *testing.T
	m      *localcluster.Machine
	colony registry.Client
	dir    string
}

var shopRelease = spec.ReleaseRecord{App: "shop", Number: 1, Note: "the first", Files: strings.Repeat("a", 64), Spec: spec.AppSpec{Kind: spec.StaticApp},
	Env: map[string]string{"TOKEN": "it's $ecret"}}

func startShop(t *testing.T, o localcluster.Options) *shop {
	c := localcluster.Start(t, o)
	m := c.Machines[0]
	s := &shop{Colony: c, t: t, m: m, colony: registry.Client{Call: api.NewClient(m.Dir).Call}, dir: m.Mount + spec.AppDir("shop")}
	c.Must(os.MkdirAll(s.dir, 0o700))
	c.Must(os.MkdirAll(m.Mount+spec.StoreDir("shop"), 0o700))
	s.put(spec.AppKey("shop"), spec.App{Name: "shop", Last: 1})
	s.put(spec.ReleaseKey("shop", 1), shopRelease)
	site := spec.Site{Name: "shop.example.org", Root: spec.AppDir("shop"), Release: shopRelease.Named()}
	s.put(site.Key(), site)
	for _, m := range c.Machines {
		c.Must(spec.AllowedRoles{Services: true}.Save(m.Dir))
		c.Must(api.NewClient(m.Dir).Call(t.Context(), "hosting.consent", nil, nil))
	}
	return s
}

func (s *shop) put(key string, value any) {
	text, err := json.Marshal(value)
	s.Must(err)
	s.Must(s.colony.Put(s.t.Context(), key, text))
}

func (s *shop) install() {
	s.Must(os.WriteFile(s.dir+"/"+release.StateFile, []byte(shopRelease.Files+"\n"), 0o644))
}

// addDue adds a job that has been due for a moment.
func (s *shop) addDue(name, script string) spec.JobID {
	id, now := spec.JobID{App: "shop", Name: name}, time.Now().UTC()
	s.put(id.Key(), spec.Job{JobID: id, Schedule: now.Format("4 15 * * *"), Since: now.Add(-time.Hour), Command: []string{"sh", "-c", script}})
	return id
}

func (s *shop) await(id spec.JobID, what string, reached func(spec.JobState) bool) {
	s.Until(2*deadline, what, func() bool {
		e, err := s.colony.Get(s.t.Context(), id.StateKey())
		return err == nil && reached(spec.DecodeJobState(e.Value))
	})
}

func (s *shop) read(name string) string {
	text, _ := os.ReadFile(s.dir + "/" + name)
	return string(text)
}

func (s *shop) says(code int, want string, args ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), deadline)
	defer cancel()
	cmd := s.m.Command(ctx, s.m.Program, append([]string{"--dir", s.m.Dir}, args...)...)
	out, err := cmd.CombinedOutput()
	s.t.Logf("%q\n%s", args, out)
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
		s.t.Fatalf("%q: %v; want %d and %q", args, err, code, want)
	}
}

func TestScheduledJobs(t *testing.T) {
	if testing.Short() {
		t.Skip("run by make suite NAME=mounts")
	}
	s := startShop(t, localcluster.Options{})
	due := s.addDue("due", `echo "$TOKEN" >>runs`)
	s.await(due, "the wait for the release", func(state spec.JobState) bool { return strings.Contains(state.Obstacle.Text, "not installed") })
	s.install()
	s.await(due, "the run that is due", func(state spec.JobState) bool { return state.Last().Result == spec.RunOK })

	s.says(2, "the schedule", "app", "job", "add", "shop", "mail", "--schedule", "61 * * * *", "--", "true")
	s.says(2, "sh -c", "app", "job", "add", "shop", "mail", "--schedule", "@daily", "--", "cd /x && true")
	s.says(0, "-02-29 00:00 UTC", "app", "job", "add", "shop", "mail", "--schedule", "0 0 29 feb *", "--", "sh", "-c", "test -e mended || exit 7")
	s.says(1, "exited with code 7", "app", "job", "run", "shop", "mail")
	s.says(0, "mail failed", "app", "job", "ls", "shop")
	s.says(0, "The jobs of shop run as root", "app", "job", "ls")
	s.says(0, "The job mail of shop has failed.", "status")
	shown := s.m.OK("status", "--json").Out
	if !strings.Contains(shown, shopRelease.Note) || strings.Contains(shown, "ecret") || strings.Contains(shown, "mended") {
		t.Errorf("status lacks the release, or has a secret: %s", shown)
	}
	s.Must(os.WriteFile(s.dir+"/mended", nil, 0o644))
	s.says(0, "has run well", "app", "job", "run", "shop", "mail")
	if shown := s.m.OK("status").Out; strings.Contains(shown, "job mail") {
		t.Errorf("after a good run: %s", shown)
	}

	long := s.addDue("long", "setsid sleep 9999 & echo $! >pid; wait")
	s.Until(2*deadline, "the long run", func() bool { return strings.HasSuffix(s.read("pid"), "\n") })
	pid, err := strconv.Atoi(strings.TrimSpace(s.read("pid")))
	s.Must(err)
	s.says(1, "runs already", "app", "job", "run", "shop", "long")
	s.says(0, "removed", "app", "job", "rm", "shop", "long")
	s.await(long, "the end of its claim", func(state spec.JobState) bool { return state.Running == nil })
	if syscall.Kill(pid, 0) == nil {
		t.Error("a process has outlived its run")
	}
	if got, want := s.read("runs"), fmt.Sprintln(shopRelease.Env["TOKEN"]); got != want {
		t.Errorf("the job that was due has written %q, want %q", got, want)
	}
}
