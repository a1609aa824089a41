//go:build !linux || desk

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestMain(m *testing.M) {
	if os.Getenv("HONEYANT_TEST_PROGRAM") != "" {
		main()
	}
	m.Run()
}

func TestWhereCommandsRunFromADesk(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	t.Setenv("HONEYANT_DIR", home)
	t.Setenv("HONEYANT_TEST_PROGRAM", "yes")
	check := func(typed string, code int, want string) {
		t.Helper()
		cmd := exec.Command(os.Args[0], strings.Fields(typed)...)
		text, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(string(text), want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", typed, got, code, want, text)
		}
	}
	check("price lightsail/nano", command.Done, "lightsail/nano")
	check("plan --gb 200 --nodes 3", command.Done, "Recommended:")
	check("vm ls --provider none", command.Refused, "--provider must be")
	check("help node drain", command.Done, "--undo")
	check("serve", command.Refused, "serve needs Linux")
	check("gateway add --site example.org", command.Refused, "gateway needs Linux")
	check("status --watch", command.Unreachable, "knows no colony")

	// In place of ssh, a script answers as a member does, and prints the last command.
	member := filepath.Join(home, "member")
	script := `#!/bin/sh
case $3 in
*"'look'"*) printf 'honeyant-answers\nsystem Linux\nprocessor x86_64\nmember yes\nprogram /h\n' ;;
*"'daemon'") printf 'honeyant-answers\n1\n' ;;
*) echo "honeyant-output-begins:$3" ;;
esac`
	if err := errors.Join(os.WriteFile(member, []byte(script), 0o700), os.MkdirAll(filepath.Dir(colonyFile()), 0o700),
		os.WriteFile(colonyFile(), fmt.Appendf(nil, `{"hosts": ["one"], "ssh": [%q]}`, member), 0o600)); err != nil {
		t.Fatal(err)
	}
	check("status --watch", command.Done, "'/h' 'status' '--watch'")
	check("price set all=5USD", command.Done, "'/h' 'price' 'set' 'all=5USD'")
	check("upgrade --hold", command.Done, "'/h' 'upgrade' '--hold'")
	check("mount /mnt", command.Refused, "-t one honeyant mount /mnt")
	check("dashboard", command.Unreachable, " -L ")
}
