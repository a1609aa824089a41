//go:build linux && !desk

package main

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestHelpBeginsWithFiveCommands(t *testing.T) {
	out, _ := output(t, "--help")
	_, first, _ := strings.Cut(out, firstGroup+":\n")
	first, _, _ = strings.Cut(first, "\n\n")
	var names []string
	for _, m := range regexp.MustCompile(`(?m)^  (\w+)`).FindAllStringSubmatch(first, -1) {
		names = append(names, m[1])
	}
	if want := []string{"up", "deploy", "status", "app", "restore"}; !slices.Equal(names, want) || newRoot().Groups()[0].ID != firstGroup {
		t.Errorf("the help begins with %q:\n%s", names, out)
	}
}

var (
	namedFlag = regexp.MustCompile(`(?:^|[\s(])--([a-z][a-z0-9-]+)`)
	// namedCommand takes the words that follow, up to the end of the clause.
	namedCommand = regexp.MustCompile("honeyant((?: [a-z]+)+)((?: (?:--[a-z][^\\s`,;]*|[^\\sa-z`|&;-][^\\s`,;]*))*)")
)

// checkNamedCommands reports each flag that a text gives to a command which lacks it. It returns
// the rest of the text.
func checkNamedCommands(t *testing.T, root *cobra.Command, at, text string) string {
	return namedCommand.ReplaceAllStringFunc(text, func(line string) string {
		found := namedCommand.FindStringSubmatch(line)
		cmd, _, _ := root.Find(strings.Fields(found[1]))
		if cmd == root || cmd.DisableFlagParsing { // as in "honeyant is installed", and the gateway's
			return ""
		}
		for _, flag := range namedFlag.FindAllStringSubmatch(found[2], -1) {
			if cmd.Flag(flag[1]) == nil && flag[1] != "help" {
				t.Errorf("%s: honeyant %s has no flag --%s", at, pathOf(cmd), flag[1])
			}
		}
		return ""
	})
}

// hasFlag also looks below a command, whose help may speak of its subcommands.
func hasFlag(c *cobra.Command, name string) bool {
	return c.Flag(name) != nil || slices.ContainsFunc(c.Commands(), func(sub *cobra.Command) bool { return hasFlag(sub, name) })
}

func TestHelpNamesOnlyFlagsThatExist(t *testing.T) {
	root := newRoot()
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		texts := []string{c.Short, c.Long}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				texts = append(texts, f.Usage)
			}
		})
		for _, text := range texts {
			rest := checkNamedCommands(t, root, pathOf(c), text)
			for _, flag := range namedFlag.FindAllStringSubmatch(rest, -1) {
				if !hasFlag(c, flag[1]) {
					t.Errorf("the help of %s names --%s, which it lacks. Write the other command before that flag: %q", pathOf(c), flag[1], text)
				}
			}
		}
		for _, sub := range c.Commands() {
			if !sub.DisableFlagParsing {
				walk(sub)
			}
		}
	}
	walk(root)
}

func TestMessagesNameOnlyFlagsThatExist(t *testing.T) {
	root := newRoot()
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() || path == "../.." {
			return err
		}
		if name := d.Name(); name[0] == '.' || name == "bin" || strings.HasPrefix(name, "test") {
			return filepath.SkipDir
		}
		for at, text := range textsOf(t, strings.TrimPrefix(path, "../../")) {
			checkNamedCommands(t, root, at, text)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// releasedPages are the files of the manual in 0.8.0, and the former ones that its messages name.
const releasedPages = `access/docker access/drive access/gateway access/kubernetes access/links access/nfs access/php access/s3 access/terminal
	access/users guides/alerts guides/alternatives guides/app-containers guides/app-data guides/app-databases
	guides/app-limits guides/break-in guides/buckets guides/colonies guides/concepts guides/containers guides/databases
	guides/deploy guides/disaster guides/disks guides/distributions guides/dns guides/failed-deploy guides/failover
	guides/failures guides/far-copies guides/files guides/frameworks guides/inotify guides/install guides/jobs
	guides/layouts guides/logs guides/migrations guides/object-lock guides/operations guides/policies guides/site-options
	guides/sites guides/trash guides/troubleshooting guides/tutorial guides/upgrade guides/walls guides/ways-back
	guides/workers reference/benchmarks reference/configuration reference/errors reference/guarantees
	reference/hosting-changes reference/json reference/limits reference/older-releases reference/posix reference/run-one
	tools/copying tools/measuring`

func TestReleasedPagesStillLeadSomewhere(t *testing.T) {
	all, err := wholeManual()
	if err != nil {
		t.Fatal(err)
	}
	for page := range strings.FieldsSeq(releasedPages) {
		for _, name := range []string{page, filepath.Base(page)} {
			if _, ok := all.Follow(name); !ok {
				t.Errorf("honeyant help %s shows nothing; add a line to doc/moved.txt", name)
			}
		}
	}
}
