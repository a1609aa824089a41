package database

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

const starterWord = "start-recipe"

// TestMain lets this program be the Starter.
func TestMain(m *testing.M) {
	if len(os.Args) != 6 || os.Args[1] != starterWord {
		os.Exit(m.Run())
	}
	s := &Server{Dir: os.Args[3], RunDir: os.Args[5], Verifier: os.Getenv(VerifierVariable)}
	s.Recipe, _ = RecipeNamed(os.Args[2])
	s.Port, _ = strconv.Atoi(os.Args[4])
	line, err := s.Prepare(context.Background(), func(string) {})
	if err == nil {
		err = syscall.Exec(line[0], line, os.Environ())
	}
	fmt.Println(err)
	os.Exit(1)
}

func newTrial(t *testing.T) StartCheck {
	return StartCheck{NodeDir: t.TempDir(), UID: uint32(os.Geteuid()), Starter: []string{"/proc/self/exe", starterWord}}
}

func checked(t *testing.T, s *Server) *Server {
	t.Helper()
	if s.programs("") == nil {
		t.Skip("needs " + s.Title)
	}
	if lack := s.Check(t.Context()); lack != nil {
		t.Fatal(lack)
	}
	return s
}

func TestEachServerPassesItsTrial(t *testing.T) {
	for _, r := range all {
		s, trial := checked(t, &Server{Recipe: r, Dir: t.TempDir()}), newTrial(t)
		if trial.UID == 0 {
			trial.UID = 65534
		}
		keepsTemporaryTable(t, int(trial.UID))
		fill(t, trial.scratch(), "db/left-by-a-power-cut", "")
		if p := s.Try(t.Context(), trial); p != nil || !s.Tried(trial) {
			t.Errorf("%s: %+v", r.Name, p)
		}
		made, _ := os.ReadDir(s.Dir)
		if _, err := os.Stat(trial.scratch()); err == nil || len(made) > 0 {
			t.Errorf("%s leaves its scratch data, or %v", r.Name, made)
		}
	}
}

func TestAPackageIsTriedOnce(t *testing.T) {
	s, trial, bin := checked(t, &Server{Recipe: redis, Dir: t.TempDir()}), newTrial(t), t.TempDir()
	works := "exec " + s.installed[0] + ` "$@"`
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for _, c := range []struct{ start, cause string }{{works, ""}, {"echo hello; echo error: no libssl; exit 1", "failed: error: no libssl"}, {works + " # newer", ""}} {
		fill(t, bin, "starts", "", "redis-server", "#!/bin/sh\n[ $1 = --version ] && "+works+"\necho >>${0%/*}/starts\n"+c.start)
		if checked(t, s).Tried(trial) {
			t.Errorf("%s counts without a trial", c.start)
		}
		for range 2 {
			if p := s.Try(t.Context(), trial); (p == nil) != (c.cause == "") || !strings.Contains(fmt.Sprint(p), c.cause) {
				t.Errorf("%s: %+v", c.start, p)
			}
		}
		starts, _ := os.ReadFile(bin + "/starts")
		restarted := checked(t, &Server{Recipe: redis, Dir: s.Dir})
		if len(starts) != 1 || restarted.Tried(trial) != (c.cause == "") {
			t.Errorf("%s: %d starts; tried: %t", c.start, len(starts), restarted.Tried(trial))
		}
	}
}

func TestRedis60GetsNoRuleForChannels(t *testing.T) {
	t.Setenv("PATH", fill(t, t.TempDir(), "redis-server", "#!/bin/sh\necho v=6.0.16\n"))
	s := &Server{Recipe: redis, Dir: t.TempDir(), Verifier: "#00"}
	for range 2 {
		_, err := s.Prepare(t.Context(), func(string) {})
		text, _ := os.ReadFile(s.path(redisSettings))
		if err != nil || !strings.HasPrefix(string(text), "user default on #00 ~* +@all\n") {
			t.Errorf("%v: %s", err, text)
		}
		fill(t, s.Dir, redisSettings, "user default on #00 ~* &* +@all\n") // as 0.6.0 wrote it
	}
}

func TestAComplaintHasNoPassword(t *testing.T) {
	for _, line := range []string{">>> 'requirepass a honey'", ">>> 'user anna on >honey +bad'", "unknown variable 'ssl_passphrase=honey'"} {
		if got := brief(line); strings.Contains(got, "honey") {
			t.Error(got)
		}
	}
}

func TestOnlyAnEnforcedProfileIsExtended(t *testing.T) {
	const own = "/srv/own r,"
	denied, err := exec.LookPath("false")
	check(t, err)
	for _, c := range []struct {
		mode, parser, cause string
		rules               int
	}{{"complain", "", "", 0}, {"enforce", "", "", 3}, {"enforce", "echo parser error; exit 1", "AppArmor keeps MariaDB out", 0}} {
		dir := fill(t, t.TempDir(), "mariadbd", "", "local/mariadbd", own, "loaded", denied+" ("+c.mode+")\n", "apparmor_parser", "#!/bin/sh\n"+c.parser)
		t.Setenv("PATH", dir)
		for range 2 {
			s := &Server{Recipe: mariaDB, Dir: "/srv/a \"*\n", installed: []string{denied}}
			p := s.extendProfile(t.Context(), profileFiles{dir, dir + "/loaded"})
			raw, _ := os.ReadFile(dir + "/local/mariadbd")
			text := string(raw)
			if (p == nil) != (c.cause == "") || !strings.Contains(fmt.Sprint(p), c.cause) || !strings.HasPrefix(text, own) || strings.Count(text, "rwk,") != c.rules {
				t.Errorf("%+v: %+v\n%s", c, p, text)
			}
			if c.rules > 0 && !strings.Contains(text, `"/srv/a \x22\x2a\x0a/{,**}"`) {
				t.Error(text)
			}
		}
	}
}
