//go:build linux && !desk

package remote

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/host/proc"
)

func runShell(t Target, script string) Command {
	return Command{Target: t, Args: []string{"sh", "-c", script}}
}

func (r *rig) run(c Command) (said string, code int, err error) {
	var out output
	code, err = r.Client.Run(r.Context(), c, Streams{Out: &out, Errors: &out})
	return out.String(), code, err
}

// start returns when the command has printed a line.
func (r *rig) start(ctx context.Context, c Command, s Streams) (out *output, ended chan error) {
	out, ended = &output{}, make(chan error, 1)
	s.Out = out
	go func() {
		_, err := r.Client.Run(ctx, c, s)
		ended <- err
	}()
	r.await(out, "\n")
	return out, ended
}

func (r *rig) awaitEnd(printed *output) {
	pid, err := strconv.Atoi(strings.TrimSpace(printed.String()))
	r.must(err)
	r.until("the end of the process", func() bool { return proc.Of(pid).Command() == "" })
}

func TestPipesAreExact(t *testing.T) {
	r := newRig(t, services, services)
	dump := make([]byte, 5*window*frameBytes+1)
	rand.Read(dump)
	for _, owner := range []uint32{1, 2} {
		r.owner.Store(owner)
		var out, errs bytes.Buffer
		code, err := r.Client.Run(t.Context(), runShell(db, "cat; pwd >&2; exit 42"), Streams{In: bytes.NewReader(dump), Out: &out, Errors: &errs})
		if err != nil || code != 42 || !bytes.Equal(out.Bytes(), dump) || errs.String() != r.servers[owner-1].Mount()+"/db\n" {
			t.Errorf("machine %d: %d of %d bytes, %q, code %d, %v", owner, out.Len(), len(dump), &errs, code, err)
		}
	}
}

func TestExitCodesAreThoseOfAShell(t *testing.T) {
	r := newRig(t, services, services)
	for want, args := range map[int][]string{0: {"cat"}, 127: {"no-such-program"}, 137: {"sh", "-c", "kill -9 $$"}} {
		if said, code, err := r.run(Command{Target: db, Args: args}); code != want || err != nil {
			t.Errorf("%q: code %d, %v: %s", args, code, err, said)
		}
	}
	code, err := r.Client.Run(t.Context(), runShell(db, "exit 3"), Streams{In: rand.Reader})
	if code != 3 || err != nil {
		t.Errorf("with input that nobody reads: code %d, %v", code, err)
	}
}

func TestAnApplicationsEnvironmentStaysTextAndSecret(t *testing.T) {
	r := newRig(t, services, services)
	const secret = "it's $(a) `b` \\ \"c\"\nsecond line"
	release := r.deploy(0, map[string]string{"SECRET": secret, "odd;name": "x", "my.secret": secret})
	r.put(spec.ServiceKey("/apps/shop"), spec.Service{Path: "/apps/shop", Command: []string{"server"}, Release: release})
	t.Setenv("OF_THE_DAEMON", "x")
	c := runShell(shop, `printf %s "$SECRET$OF_THE_DAEMON$`+scriptVariable+`$0"`)
	c.Args = append(c.Args, secret)
	if said, code, err := r.run(c); said != secret+secret {
		t.Errorf("%q, code %d, %v", said, code, err)
	}
	said, _, err := r.run(Command{Target: shop, Args: []string{"env"}})
	if !strings.Contains(said, "my.secret="+secret+"\n") || strings.Contains(said, "HONEYANT_") {
		t.Errorf("a name with a dot: %q, %v", said, err)
	}
	r.servers[1].Systemd = true
	cmd, err := r.servers[1].Command(t.Context(), c)
	r.must(err)
	if strings.Contains(strings.Join(cmd.Args, " "), "second line") || slices.Contains(cmd.Env, "SECRET="+secret) {
		t.Errorf("ps or root's program gets the secret: %q, %q", cmd.Args, cmd.Env)
	}
}

func TestASiteRunsCommandsHereIfItMay(t *testing.T) {
	r := newRig(t, services, spec.AllowedRoles{Sites: true}, services)
	release := r.deploy(0, nil)
	if _, _, err := r.run(runShell(shop, "pwd")); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("without a live release: %v", err)
	}
	r.put(spec.SiteKey("example.org"), spec.Site{Name: "example.org", Release: release})
	for _, at := range []int{0, 2} {
		if said, _, err := r.run(runShell(shop, "pwd")); said != r.servers[at].Mount()+"/apps/shop\n" {
			t.Errorf("want machine %d: %q, %v", at+1, said, err)
		}
		r.consents[at].SetAllowed(spec.AllowedRoles{})
	}
	if _, _, err := r.run(runShell(shop, "pwd")); !errors.Is(err, honeyant.NotPermitted) {
		t.Errorf("without consent: %v", err)
	}
}

func TestTheMachineThatAnswersDecides(t *testing.T) {
	r := newRig(t, services, services)
	if _, err := r.open(t.Context(), 1, request{Run: new(runShell(db, "true"))}); !errors.Is(err, honeyant.Conflict) {
		t.Errorf("a machine that does not run it: %v", err)
	}
	if _, err := r.open(t.Context(), 2, request{Run: new(runShell(Target{Path: "/apps"}, "true"))}); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("a directory without a service: %v", err)
	}
	out, ended := r.start(t.Context(), runShell(db, "echo $$; exec sleep 9999"), Streams{})
	r.consents[1].SetAllowed(spec.AllowedRoles{Sites: true})
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "taken back") {
		t.Errorf("after the consent has ended: %v", err)
	}
	r.awaitEnd(out)
	if _, _, err := r.run(runShell(db, "true")); !errors.Is(err, honeyant.NotPermitted) || !strings.Contains(err.Error(), "box2") {
		t.Errorf("without consent: %v", err)
	}
}

func TestACommandFollowsAMove(t *testing.T) {
	r := newRig(t, services, services)
	dial := r.Dial
	r.Dial = func(ctx context.Context, node honeyant.NodeID) (io.ReadWriteCloser, error) {
		r.owner.Store(1)
		return dial(ctx, node)
	}
	var out output
	_, err := r.Client.Run(t.Context(), runShell(db, "cat; pwd"), Streams{In: strings.NewReader("in "), Out: &out})
	if out.String() != "in "+r.servers[0].Mount()+"/db\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
}

func TestALinkInTheDirectorysPlaceIsNotFollowed(t *testing.T) {
	r := newRig(t, services, services)
	dir := r.servers[1].Mount() + db.Path
	r.must(errors.Join(os.Remove(dir), os.Symlink("apps", dir)))
	if said, code, err := r.run(runShell(db, "echo ran")); code != 126 || !strings.Contains(said, "symbolic link") {
		t.Errorf("%q, code %d, %v", said, code, err)
	}
}

func TestProcessesEndWithTheirCaller(t *testing.T) {
	t.Parallel()
	r := newRig(t, services, services)
	out, ended := r.start(t.Context(), runShell(db, "trap '' TERM HUP; sleep 9999 & echo $!; wait"), Streams{})
	r.world.Break(1, 2)
	if err := <-ended; !errors.Is(err, honeyant.Unavailable) {
		t.Errorf("the caller learns: %v", err)
	}
	r.awaitEnd(out)
}

func TestProcessesEndWithTheirCommand(t *testing.T) {
	t.Parallel()
	r := newRig(t, services, services)
	out, ended := r.start(t.Context(), runShell(db, "sleep 9999 & echo $!"), Streams{})
	r.must(<-ended)
	r.awaitEnd(out)
}

func TestHalfAnInputNeverLooksWhole(t *testing.T) {
	r := newRig(t, services, services)
	in, feed := io.Pipe()
	out, ended := r.start(t.Context(), runShell(db, "echo $$; cat >/dev/null && touch whole"), Streams{In: io.MultiReader(in, iotest.ErrReader(syscall.EIO))})
	feed.Close()
	if err := <-ended; !strings.Contains(fmt.Sprint(err), "input has failed") {
		t.Errorf("the caller learns: %v", err)
	}
	r.awaitEnd(out)
	if _, err := os.Stat(r.servers[1].Mount() + "/db/whole"); err == nil {
		t.Error("the command has seen an end")
	}
}

func TestATerminalHasTheCallersSize(t *testing.T) {
	r := newRig(t, services, services)
	in, keys := io.Pipe()
	defer keys.Close()
	sizes := make(chan Window)
	c := runShell(db, `echo $TERM $(stty size </dev/tty); until [ "$(stty size)" = "50 132" ]; do sleep 0.02; done; echo resized; read line`)
	c.Terminal = &Window{Kind: "vt100", Columns: 80, Rows: 24}
	out, ended := r.start(t.Context(), c, Streams{In: in, Resized: sizes})
	r.await(out, "vt100 24 80\r\n")
	sizes <- Window{Columns: 132, Rows: 50}
	r.await(out, "resized")
	fmt.Fprint(keys, "\x03")
	r.must(<-ended)
}

func TestRedisGetsThePasswordThatItHas(t *testing.T) {
	r := newRig(t, services, services)
	r.put(spec.ServiceKey(db.Path), spec.Service{Path: db.Path, Recipe: "redis", Port: 7000, Verifier: fmt.Sprintf("#%x", sha256.Sum256([]byte("present")))})
	r.put(spec.PasswordKey(db.Path), map[string]string{"latest": "taken back", "before": "present"})
	e, err := r.servers[1].entrance(t.Context(), Command{Target: db})
	r.must(err)
	if e.env["REDISCLI_AUTH"] != "present" || strings.Join(e.args, " ") != "redis-cli -p 7000" {
		t.Errorf("%q with %q", e.args, e.env)
	}
}

func TestTheChoiceOfAContainer(t *testing.T) {
	container := func(name, state string, port int) compose.Container {
		return compose.Container{ID: name, State: state, Ports: []struct{ PublicPort int }{{port}}, Labels: map[string]string{"com.docker.compose.service": name}}
	}
	all := []compose.Container{container("setup", "exited", 0), container("db", "running", 0), container("web", "running", 3000)}
	for _, c := range []struct {
		of         int
		name, want string
		port       int
	}{
		{3, "", "web", 3000}, {3, "db", "db", 3000}, {2, "", "db", 0},
		{3, "", "--container: db, web", 0}, {3, "setup", "--container: db, web", 3000}, {1, "", "none of its containers", 0},
	} {
		id, err := chooseContainer(all[:c.of], c.name, c.port)
		if id != c.want && (len(c.want) < 4 || !strings.Contains(fmt.Sprint(err), c.want)) {
			t.Errorf("%+v: %q, %v", c, id, err)
		}
	}
}

func TestAFailedFirstReleaseTakesCommandsButNotDuringAMigration(t *testing.T) {
	r := newRig(t, services)
	r.deploy(0, nil)
	r.put(spec.AppKey(shop.App), spec.App{Name: shop.App, UID: 70001, Last: 1})
	d, err := shop.define(t.Context(), r.Colony)
	if err != nil || d.UID != 70001 || d.Release.Number != 1 {
		t.Errorf("after a failed first deploy: %+v, %v", d, err)
	}
	r.put(spec.ProcedureKey("/apps/shop"), map[string]string{"kind": spec.MigrationKind})
	if _, _, err := r.run(runShell(shop, "pwd")); !errors.Is(err, honeyant.NotPermitted) {
		t.Errorf("during a migration: %v", err)
	}
}

func TestOpenCommandsAreCounted(t *testing.T) {
	r := newRig(t, services)
	r.put(spec.SiteKey("example.org"), spec.Site{Name: "example.org", Release: r.deploy(0, nil)})
	count := func(app string) int {
		machines, err := r.Sessions(t.Context(), app)
		r.must(err)
		return len(machines)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.start(ctx, runShell(shop, "echo open; exec sleep 100"), Streams{})
	if count("shop") != 1 || count("blog") != 0 {
		t.Errorf("shop has %d, and blog %d", count("shop"), count("blog"))
	}
	cancel()
	r.until("the command's end", func() bool { return count("shop") == 0 })
}
