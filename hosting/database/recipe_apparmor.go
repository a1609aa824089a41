package database

// This file adds a service's directories to the local rules of MariaDB's AppArmor profile. It
// changes no profile's mode, and keeps other local rules.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/shell"
)

const profileDeadline = 2 * time.Minute

// profileFiles are the directory of the profiles, and the kernel's list of those that are loaded.
type profileFiles struct{ dir, loaded string }

var appArmor = profileFiles{"/etc/apparmor.d", "/sys/kernel/security/apparmor/profiles"}

// extendProfile returns a problem only if a profile is enforced and lacks the rules.
func (s *Server) extendProfile(ctx context.Context, files profileFiles) *spec.Problem {
	i := slices.IndexFunc(s.profiles, func(name string) bool { return files.enforce(name, s.installed[0]) })
	if i < 0 {
		return nil
	}
	profile, local := filepath.Join(files.dir, s.profiles[i]), filepath.Join(files.dir, "local", s.profiles[i])
	rules := []string{
		`"` + literal(s.Dir) + `/{,**}" rwk,`,
		`"` + literal(s.Dir+ScratchInfix) + `*/{,**}" rwk,`,
		`owner "/run/` + spec.UnitPrefix + `*/{,*}" rwk,`,
	}
	return s.confinement.make(ctx, profile+s.asked, func() *spec.Problem {
		err := addRules(ctx, profile, local, rules)
		if err == nil || s.readsSettings(ctx) { // a person may have made other rules
			return nil
		}
		return &spec.Problem{Text: fmt.Sprintf("AppArmor keeps %s out of %s, and its profile could not be extended: %v", s.Title, s.Dir, err),
			Do: fmt.Sprintf("Run there: echo %s >>%s && apparmor_parser -r %s", shell.Word(strings.Join(rules, " ")), local, profile)}
	})
}

func (s *Server) readsSettings(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, versionDeadline)
	defer cancel()
	return exec.CommandContext(ctx, s.installed[0], "--defaults-file="+s.path(mariaDBSettings), "--print-defaults").Run() == nil
}

// enforce reports whether the profile in a file confines a program now.
func (f profileFiles) enforce(name, program string) bool {
	if _, err := os.Stat(filepath.Join(f.dir, name)); err != nil {
		return false
	}
	loaded, _ := os.ReadFile(f.loaded) // without AppArmor there are none
	lines := strings.Split(string(loaded), "\n")
	return slices.Contains(lines, program+" (enforce)") || slices.Contains(lines, filepath.Base(program)+" (enforce)")
}

// literal returns a pattern that matches only path.
func literal(path string) string {
	var pattern strings.Builder
	for _, c := range []byte(path) {
		if c < ' ' || c > '~' || strings.IndexByte(`*?[]{}^,@"\`, c) >= 0 {
			fmt.Fprintf(&pattern, `\x%02x`, c)
		} else {
			pattern.WriteByte(c)
		}
	}
	return pattern.String()
}

// addRules loads the profile also if it has the rules: an earlier call may have been cut short.
func addRules(ctx context.Context, profile, local string, rules []string) error {
	ctx, cancel := context.WithTimeout(ctx, profileDeadline)
	defer cancel()
	parser := find("apparmor_parser")
	if parser == nil {
		return errors.New("apparmor_parser is not installed")
	}
	if err := os.MkdirAll(filepath.Dir(local), 0o755); err != nil {
		return err
	}
	release, err := fsutil.TakeLock(ctx, local)
	if err != nil {
		return err
	}
	defer release()
	before, err := os.ReadFile(local)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := string(before)
	for _, rule := range rules {
		if !strings.Contains(text, rule) {
			text += "\n# For a service of Honeyant.\n" + rule + "\n"
		}
	}
	if text != string(before) {
		if err := config.WriteFile(local, []byte(text), 0o644); err != nil {
			return err
		}
	}
	out, err := exec.CommandContext(ctx, parser[0], "--replace", "--skip-read-cache", profile).CombinedOutput()
	if err != nil { // a profile that does not load would be missing after the next boot
		return errors.Join(errors.New(complaint(string(out), err)), config.WriteFile(local, before, 0o644))
	}
	return nil
}
