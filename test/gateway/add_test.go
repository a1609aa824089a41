package gateway_test

import (
	"bufio"
	"errors"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/gateway/server"
)

// change runs add, rm or list for this gateway's Caddyfile.
func (g *gateway) change(want int, args ...string) string {
	g.t.Helper()
	code, out := g.run(append(args, "--config", g.config)...)
	if code != want {
		g.t.Errorf("%q: exit code %d, want %d\n%s", args, code, want, out)
	}
	return out
}

// stored returns the files beside the Caddyfile.
func (g *gateway) stored() map[string]string {
	all := map[string]string{}
	paths, _ := filepath.Glob(filepath.Join(g.dir, "*"))
	for _, path := range paths {
		if text, err := os.ReadFile(path); err == nil {
			all[filepath.Base(path)] = string(text)
		}
	}
	return all
}

func (g *gateway) serves(url, want string) {
	g.t.Helper()
	if err := ask(g.t.Context(), httpClient(false, false), http.MethodGet, url, want); err != nil {
		g.t.Errorf("%s: %v", url, err)
	}
}

func greets(address string) bool {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(30 * time.Second))
	line, _ := bufio.NewReader(c).ReadString('\n')
	return strings.HasPrefix(line, "SSH-")
}

func site(t *testing.T, name string) string {
	dir := filepath.Join(t.TempDir(), name)
	if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(dir+"/index.html", []byte("honey"), 0o644)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestAdditions(t *testing.T) {
	t.Parallel()
	g := start(t, `respond "by hand"`)
	written := g.stored()["Caddyfile"]
	dir, users := site(t, `Anna's "files" 100% #1`), filepath.Join(g.dir, "users")
	static, drive, sftp := "http://"+free(t), free(t), free(t)

	var both sync.WaitGroup // neither may lose the other's
	both.Go(func() { g.change(0, "add", "--site", static, "--root", dir, "--expose", "others") })
	out := g.change(0, "add", "--site", "http://"+drive, "--dav", dir, "--s3", dir, "--sftp", dir, "--sftp-listen", sftp, "--users", users, "--user", "anna")
	both.Wait()
	_, password, _ := strings.Cut(out, "The password of anna is  ")
	password, _, _ = strings.Cut(password, " ")
	all := func() {
		t.Helper()
		g.serves("https://"+g.address, "by hand")
		g.serves(static, "honey")
		g.serves("http://anna:"+password+"@"+drive+"/index.html", "honey")
		if !greets(sftp) {
			t.Error("SFTP does not answer")
		}
	}
	all()
	if list := decode[[]server.Addition](t, g.change(0, "list", "--json")); len(list) != 3 {
		t.Errorf("listed: %+v", list)
	}

	before := g.stored()
	g.change(0, "add", "--site", static, "--root", dir, "--expose", "others")
	for says, args := range map[string][]string{
		"address already in use": {"--site", "http://" + taken(t), "--dav", dir, "--users", users, "--user", "otto"},
		"already in use":         {"--sftp", dir, "--sftp-listen", taken(t), "--users", users, "--replace"},
		"add --replace":          {"--site", strings.ToUpper(static), "--root", g.dir, "--expose", ""},
		"Caddyfile:7":            {"--site", g.address, "--root", g.dir, "--internal"},
		"--expose others":        {"--site", "http://" + free(t), "--root", dir},
		"no such file":           {"--site", "http://" + free(t), "--root", dir + "/none"},
		"no name of a site":      {"--site", "localhost {\n}", "--root", dir},
		"cannot be stored":       {"--site", "http://" + free(t), "--root", site(t, "{$HOME}")},
		"write read or write":    {"--site", "http://" + free(t), "--dav", dir, "--users", users, "--anonymous", "all"},
		"cannot be a user's":     {"--site", "http://" + free(t), "--dav", dir, "--users", users, "--user", "a:b"},
		"choose what to add":     {},
	} {
		if out := g.change(2, append([]string{"add"}, args...)...); !strings.Contains(out, says) {
			t.Errorf("%q does not say %q: %s", args, says, out)
		}
	}
	g.change(2, "rm", static, g.address)
	if code, out := g.run("add", "--site", "http://"+free(t), "--root", dir, "--config", g.config+"2"); code != 2 || !strings.Contains(out, g.config+":") {
		t.Errorf("for another gateway's file: exit code %d: %s", code, out)
	}
	if after := g.stored(); !maps.Equal(before, after) {
		t.Errorf("refused changes have turned\n%v\ninto\n%v", before, after)
	}
	all()

	// A command that was killed leaves its proposal, which a new process must not believe.
	if err := os.WriteFile(g.config+".proposed", []byte("[]"), 0o644); err != nil {
		t.Fatal(err)
	}
	g.must("upgrade")
	all()

	g.change(0, "add", "--site", static, "--dav", g.dir, "--anonymous", "read", "--users", users, "--expose", "", "--replace")
	if err := ask(t.Context(), httpClient(false, false), http.MethodGet, static+"/Caddyfile.added", ""); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("a drive on the directory of the additions: %v", err)
	}
	second := "http://" + free(t)
	g.change(0, "add", "--site", "http://"+drive, "--site", second, "--s3", "", "--replace")
	g.serves("http://anna:"+password+"@"+strings.TrimPrefix(second, "http://")+"/index.html", "honey")
	if out := g.change(0, "list"); strings.Contains(out, "--s3") || !strings.Contains(out, drive+","+second) {
		t.Errorf("after a change of one flag, with a second name: %s", out)
	}
	g.change(0, "rm", "sftp", "http://"+drive, second)
	eventually(t, "SFTP ends", 30*time.Second, func() bool { return !greets(sftp) })
	g.serves("https://"+g.address, "by hand")
	if out := g.change(0, "list"); strings.Contains(out, drive) || !strings.Contains(out, static+"  --dav "+g.dir) {
		t.Errorf("after rm: %s", out)
	}
	if got := g.stored()["Caddyfile"]; got != written {
		t.Errorf("the Caddyfile is now:\n%s", got)
	}
}

// Without a running gateway an addition is checked and stored. It needs no Caddyfile.
func TestAdditionsBeforeTheStart(t *testing.T) {
	t.Parallel()
	g := &gateway{t: t, dir: t.TempDir()}
	g.config = filepath.Join(g.dir, "Caddyfile")
	env := append(os.Environ(), "XDG_DATA_HOME="+g.dir, "XDG_CONFIG_HOME="+g.dir, "HONEYANT_GATEWAY_DIR="+g.dir+"/control")
	run := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	dir, name := site(t, "www"), "http://"+free(t)
	add := []string{"add", "--config", g.config, "--site", name, "--root", dir}
	if err := os.WriteFile(g.config, []byte("http://"+free(t)+"\nrespond hello\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := run(add...); err == nil || !strings.Contains(out, "in { }") || len(g.stored()) != 1 {
		t.Errorf("beside a site without braces: %v: %s", err, out)
	}
	os.Remove(g.config)
	if out, err := run(add...); err != nil || !strings.Contains(out, "run --config "+g.config) {
		t.Fatalf("%v: %s", err, out)
	}
	serving := func(flags ...string) (stop func()) {
		var ended sync.WaitGroup
		ended.Go(func() { run(append([]string{"run"}, flags...)...) })
		eventually(t, "the gateway serves", time.Minute, func() bool { _, err := run("metrics"); return err == nil })
		return func() { run("stop"); ended.Wait() }
	}
	stop := serving("--site", "http://"+free(t), "--root", dir)
	if out, err := run(add...); err == nil || !strings.Contains(out, "flags of `run`") {
		t.Errorf("to a gateway without a file: %v: %s", err, out)
	}
	stop()
	defer serving("--config", g.config)()
	g.serves(name, "honey")
	for _, args := range [][]string{{"reload", "--check"}, {"rm", name, "--config", g.config}} {
		if out, err := run(args...); err != nil {
			t.Errorf("%s: %v: %s", args, err, out)
		}
	}
}
