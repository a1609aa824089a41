//go:build linux && !desk

package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// fakeSSH answers as a member of the colony that has its name. It notes each command and its host.
const fakeSSH = `#!/bin/sh
while [ $# -gt 2 ]; do shift; done
case $2 in
*"'look'"*) printf 'honeyant-answers\nsystem Linux\nprocessor x86_64\nmember yes\nprogram /h\ncolony %s\n' "$1" ;;
*"'daemon'") printf 'honeyant-answers\n1\n' ;;
*"'/h'"*) echo "$1${2##*"'/h'"}" | tr -d "'" >"$HOME/ran"; printf honeyant-output-begins: ;;
esac`

// typeOnLaptop runs a line, which may begin with variables. It returns what ran over ssh.
func typeOnLaptop(t *testing.T, line string) (ran string, err error) {
	t.Setenv("HONEYANT_DIR", "")
	t.Setenv(colonyVariable, "")
	words := strings.Fields(line)
	for strings.HasPrefix(words[0], "HONEYANT_") {
		name, value, _ := strings.Cut(words[0], "=")
		t.Setenv(name, value)
		words = words[1:]
	}
	defer func(own []string) { os.Args = own }(os.Args)
	os.Args = append([]string{"honeyant"}, words...)
	root := newRoot()
	root.PersistentPreRunE = runOnColony
	root.SilenceErrors, root.SilenceUsage, root.TraverseChildren = true, true, true
	root.SetArgs(words)
	err = root.ExecuteContext(t.Context())
	note := filepath.Join(os.Getenv("HOME"), "ran")
	text, _ := os.ReadFile(note)
	_ = os.Remove(note) // there may be none
	return strings.TrimSpace(string(text)), err
}

func TestWhichColonyACommandReaches(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	t.Setenv("PATH", home+":"+os.Getenv("PATH"))
	t.Setenv("HONEYANT_TEST_PROGRAM", "yes") // a deploy that stays here by mistake must not run the tests again
	t.Chdir(home)
	err := errors.Join(os.WriteFile("ssh", []byte(fakeSSH), 0o700), os.Mkdir("shop", 0o700), os.WriteFile("shop/index.html", nil, 0o600), os.Symlink("shop", "link"))
	if err != nil {
		t.Fatal(err)
	}
	_, noNode := os.Stat(serviceDir)
	const receive = " receive-release --json=false"
	for _, step := range []struct {
		typed, ran, refusal string
		laptop              bool // on a node, the command would go to its daemon
	}{
		{typed: "status", refusal: "add --colony USER@HOST", laptop: true},
		{typed: "deploy shop", refusal: "add --colony USER@HOST", laptop: true},
		{typed: "export ls", refusal: "add --colony USER@HOST", laptop: true},
		{typed: "deploy shop --colony live", ran: "live" + receive},
		{typed: "app rollback shop", ran: "live app rollback shop", laptop: true},
		{typed: "--colony test app --json ls", ran: "test app --json ls"},
		{typed: "app rollback shop", refusal: "knows 2 colonies", laptop: true},
		{typed: "upgrade --finish", refusal: "knows 2 colonies", laptop: true},
		{typed: "deploy link", ran: "live" + receive, laptop: true},
		{typed: "HONEYANT_DIR=node deploy shop", refusal: "--colony live or --dir node"},
		{typed: "HONEYANT_COLONY=test deploy shop", refusal: "has so far gone to"},
		{typed: "HONEYANT_COLONY=test upgrade --hold", ran: "test upgrade --hold"},
		{typed: "HONEYANT_COLONY=test app exec --colony=live shop -- echo --colony x", ran: "live app exec shop -- echo --colony x"},
		{typed: "app exec shop --container --colony --colony live", ran: "live app exec shop --container --colony"},
		{typed: "HONEYANT_DIR=node status --colony test", ran: "test status"},
		{typed: "HONEYANT_DIR=node HONEYANT_COLONY=test status", refusal: "Unset one"},
		{typed: "HONEYANT_COLONY=test node ls --dir node", refusal: "no daemon answers"},
		{typed: "status --dir node --colony test", refusal: "only one of them"},
		{typed: "status --colony=", refusal: "is empty"},
		{typed: "HONEYANT_DIR=node node promote --colony test", refusal: "ssh -t test honeyant node promote"},
		{typed: "down --yes --colony test live", refusal: "Leave --colony out"},
		{typed: "upgrade --colony test live", refusal: "Leave --colony out"},
		{typed: "down --forget test"},
		{typed: "status", ran: "live status", laptop: true},
	} {
		if step.laptop && noNode == nil {
			continue
		}
		ran, err := typeOnLaptop(t, step.typed)
		if ran != step.ran || step.refusal != "" && !strings.Contains(fmt.Sprint(err), step.refusal) {
			t.Errorf("%s: it ran %q, with %v; want %q", step.typed, ran, err, cmp.Or(step.ran, step.refusal))
		}
	}
}
