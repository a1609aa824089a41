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

// releasedPages are the files of the manual in 0.7.0.
const releasedPages = `access/browser access/collecting access/docker access/drive access/gateway access/kubernetes access/links access/minio access/nfs
	access/php access/s3 access/sftp access/smb access/terminal access/users access/versions guides/alerts guides/alternatives
	guides/app-containers guides/app-databases guides/backups guides/break-in guides/buckets guides/containers guides/databases
	guides/deploy guides/disaster guides/disks guides/dns guides/failover guides/failures guides/far-copies guides/files
	guides/inotify guides/install guides/jobs guides/layouts guides/linked-buckets guides/logs guides/mac guides/object-lock
	guides/operations guides/policies guides/quotas guides/recipes guides/service-data guides/site-options guides/sites
	guides/snapshots guides/trash guides/troubleshooting guides/tutorial guides/upgrade guides/walls guides/ways-back
	reference/alerts-details reference/benchmarks reference/buckets-details reference/configuration reference/databases-by-hand
	reference/errors reference/failover-details reference/failures-details reference/far-copies-details reference/glossary
	reference/guarantees reference/hosting-changes reference/inotify-details reference/json reference/limits
	reference/machines-details reference/older-releases reference/operations-details reference/order-details
	reference/policies-details reference/posix reference/run-one reference/site-limits reference/sizes reference/snapshots-details
	reference/spellings reference/trash-details tools/copying tools/dashboard tools/measuring tools/planning tools/vm`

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
