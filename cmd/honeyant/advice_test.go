//go:build linux && !desk

package main

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/provision/fleet"
)

// advisers are the packages whose texts a person reads on their own machine, or in an alert.
var advisers = []string{"daemon/alerts", "provision/fleet", "cluster/health", "internal/limit", "daemon/handlers"}

// anywhere are the commands that need no daemon.
var anywhere = []string{"up", "down", "help", "price", "cp"}

var (
	advised   = regexp.MustCompile(`honeyant((?: [a-z]+)+)((?: (?:--[a-z-]+|%\S+|[A-Z][A-Z@.]+))*)`)
	saysWhere = regexp.MustCompile(`(?i)\bthere\b|honeyant run again|\bon (a|any|each|one|that|the|%s|%\[\d\]s)\b`)
)

// textsOf returns the strings of a package by their positions. Those joined by + count as one.
func textsOf(t *testing.T, dir string) map[string]string {
	files, _ := filepath.Glob(filepath.Join("../..", dir, "*.go"))
	texts, set := map[string]string{}, token.NewFileSet()
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			sum, isSum := n.(*ast.BinaryExpr)
			if _, isText := n.(*ast.BasicLit); !isText && (!isSum || sum.Op != token.ADD) {
				return true
			}
			ast.Inspect(n, func(part ast.Node) bool {
				if lit, ok := part.(*ast.BasicLit); ok && lit.Kind == token.STRING {
					text, _ := strconv.Unquote(lit.Value)
					texts[set.Position(n.Pos()).String()] += text
				}
				return true
			})
			return false
		})
	}
	return texts
}

func TestAdviceWorksOnOnesOwnMachine(t *testing.T) {
	root, checked := newRoot(), 0
	root.InitDefaultHelpCmd()
	for _, dir := range advisers {
		texts := textsOf(t, dir)
		if len(texts) == 0 {
			t.Errorf("%s has no source", dir)
		}
		for at, text := range texts {
			for _, found := range advised.FindAllStringSubmatch(text, -1) {
				cmd, _, _ := root.Find(strings.Fields(found[1]))
				if cmd == root { // as in "honeyant is installed"
					continue
				}
				checked++
				for _, word := range strings.Fields(found[2]) {
					if name, ok := strings.CutPrefix(word, "--"); ok && cmd.Flag(name) == nil {
						t.Errorf("%s: honeyant %s has no flag %s", at, pathOf(cmd), word)
					}
				}
				if !isColonyWide(cmd) && !slices.Contains(anywhere, pathOf(cmd)) && !saysWhere.MatchString(text) {
					t.Errorf("%s: honeyant %s does not work on a person's own machine. Add it to colonyWide, or say where to run it: %q", at, pathOf(cmd), text)
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("found only %d pieces of advice", checked)
	}
}

func TestCommandsForOneMachineNameOne(t *testing.T) {
	opts := fleet.Options{Remember: filepath.Join(t.TempDir(), "colony.json")}
	if err := os.WriteFile(opts.Remember, []byte(`{"hosts": ["anna@one", "two"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HONEYANT_DIR", alone(t))
	for typed, want := range map[string]string{
		"export ls":        "ssh -t anna@one sudo honeyant export ls",
		"owner take /a;b":  `ssh -t anna@one sudo honeyant owner take ''\''/a;b'\'''`,
		"node promote":     "ssh -t anna@one sudo honeyant node promote",
		"service handover": "ssh -t anna@one sudo honeyant service handover",

		"dashboard --open --listen 127.0.0.1:0": "ssh -t -L 127.0.0.1:0:127.0.0.1:0 anna@one sudo honeyant dashboard --listen 127.0.0.1:0",
	} {
		root := newRoot()
		root.SilenceErrors, root.SilenceUsage = true, true
		root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error { return pointToColony(cmd, opts, strings.Fields(typed)) }
		root.SetArgs(strings.Fields(typed))
		if err := root.ExecuteContext(t.Context()); !errors.Is(err, honeyant.Unavailable) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", typed, err)
		}
	}
}

func TestSomeArgumentsKeepACommandHere(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "mine")
	for typed, here := range map[string]bool{
		"upgrade": false, "upgrade root@one": true, "service handover": true, "service handover /srv/colony/db": false, "store add s3://b": true, "store rm s2": false,
	} {
		cmd, args, err := newRoot().Find(strings.Fields(typed))
		if err != nil || !isColonyWide(cmd) || needsThisMachine(cmd, args, true) != here {
			t.Errorf("%s: %v; want here %t", typed, err, here)
		}
	}
}
