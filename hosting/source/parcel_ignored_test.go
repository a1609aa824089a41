package source

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestNestedRepositoriesAndGlobalRulesCount(t *testing.T) {
	dir, git := repository(t, "notes.txt", "lib/kept.sql", "lib/own", "lib/dump.sql", "clone/a", "lib/compose.override.yml", "compose.override.yml")
	global := t.TempDir()
	write(t, global+"/ignore", "notes.txt\n")
	write(t, global+"/config", "[core]\nexcludesFile = "+global+"/ignore\n")
	t.Setenv("GIT_CONFIG_GLOBAL", global+"/config")
	write(t, dir+"/.gitignore", "*.sql\n/clone\n")
	for nested, files := range map[string][]string{"lib": {"kept.sql", "compose.override.yml"}, "clone": {"a"}} {
		git("-C", nested, "init", "-q")
		git(append([]string{"-C", nested, "add"}, files...)...)
	}
	write(t, dir+"/lib/.git/info/exclude", "/own\n")
	r := &Request{Exclude: []string{".gitignore"}}
	if _, err := r.Pack(t.Context(), dir); err != nil {
		t.Fatal(err)
	}
	g := r.Checkout.Git
	if got := g.Ignored(r.Manifest.Entries).Sorted(); !slices.Equal(got, []string{"clone", "lib/dump.sql", "lib/own", "notes.txt"}) {
		t.Errorf("ignored: %q", got)
	}
	if got := g.LocalSettings(r.Manifest.Entries).Sorted(); !slices.Equal(got, []string{"compose.override.yml"}) {
		t.Errorf("local settings: %q", got)
	}
}

func TestTheRulesCountWithoutTheGitProgram(t *testing.T) {
	dir, _ := repository(t, "web/index.php", "web/dump.sql", "web/own")
	write(t, dir+"/.gitignore", "*.sql\n")
	write(t, dir+"/.git/info/exclude", "/web/own\n")
	t.Setenv("PATH", t.TempDir())
	if _, files := ignored(t, dir+"/web"); !slices.Equal(files, []string{"dump.sql", "own"}) {
		t.Errorf("%q", files)
	}
}

func TestALiteralMatchesItsPathAlone(t *testing.T) {
	names := []string{"a", "b/a", "!a", "#a", "[a]", "*", "a ", `a\`, "{a,b}", "ü", "ab\nc"}
	for _, name := range names {
		p, err := ParsePatterns(".", Literal(name))
		for _, other := range names {
			if p.Match(other, false) != (other == name) || err != nil {
				t.Errorf("%q and %q: %v", Literal(name), other, err)
			}
		}
	}
}

func TestAnOlderReceiverGetsNoLocalSettings(t *testing.T) {
	older := func(from io.Reader, to io.Writer) {
		fmt.Fprintln(to, greeting+takesCheckout)
		_, _ = from.Read(make([]byte, 1<<20)) // the sender may have refused
	}
	r := packed(t, map[string]string{"a": "", ".env.local": ""})
	if _, err := exchange(t, r, older); err == nil || !strings.Contains(err.Error(), "would deploy .env.local") {
		t.Error(err)
	}
	r.Include, r.MayAnswer = []string{".env.local"}, true
	if _, err := exchange(t, r, older); err != nil || r.Include != nil || r.MayAnswer {
		t.Errorf("it would refuse unknown keys: %+v, %v", r, err)
	}
}

func TestWhatIsAlwaysSkippedCannotBeIncludedByAFlag(t *testing.T) {
	r := packed(t, map[string]string{"a": "", "b": "", manifest.IgnoreFile: "b"})
	r.Include = []string{"b"}
	if _, err := r.Pack(t.Context(), r.Source); err == nil || !strings.Contains(err.Error(), "!/b") {
		t.Error(err)
	}
}
