package honeyant_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	makeRule   = regexp.MustCompile(`(?m)^([a-z][a-z-]*):`)
	tableEntry = regexp.MustCompile(`(?m)^([a-z][\w-]*):`)
	tableLine  = regexp.MustCompile(`^(|#.*|[a-z][\w-]*:( .+)?|  needs .+|  \$ .+|    +\S.*)$`)
	usedEntry  = regexp.MustCompile(` @([\w-]+)|(?m:^  \$ .* suite ([\w-]+)$)`)

	// citedTarget needs a sign of a command before it, since "make" is also a verb.
	citedTarget = regexp.MustCompile("(?m)(?:`|^|&& |[rR]un by |[rR]un:? )(?:sudo )?make ([a-z][a-z-]*)(?:[`\"']|$| [A-Z_]+=| +#| &&)")
	citedSuites = regexp.MustCompile(`\bmake (?:suite|help) NAME=(?:'([a-z0-9 -]+)'|([a-z][\w-]*))`)
)

func firstGroups(pattern *regexp.Regexp, text string) (found []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		found = append(found, strings.Fields(strings.Join(m[1:], " "))...)
	}
	return found
}

// tryMake runs make without the flags and variables of a make that runs this test.
func tryMake(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("needs make")
	}
	cmd := exec.Command("make", append(args, "--no-print-directory", "VERSION=0", "COMMIT=0")...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// trySuite runs make suite on a table of its own, and returns the lines that its commands printed
// with "echo did", and all output.
func trySuite(t *testing.T, table string, args ...string) (did []string, out string, err error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "suites.txt")
	if err := os.WriteFile(path, []byte(table), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err = tryMake(t, append(args, "suite", "SUITE_TABLE="+path)...)
	for line := range strings.Lines(out) {
		if rest, ok := strings.CutPrefix(line, "did "); ok {
			did = append(did, strings.TrimSpace(rest))
		}
	}
	return did, out, err
}

func TestMakeListsEveryTargetAndSuite(t *testing.T) {
	files := textFiles(t)
	_, suites, _ := strings.Cut(files["test/suites.txt"], "\n## Tests")
	for target, names := range map[string][]string{
		"help":  firstGroups(makeRule, files["Makefile"]),
		"suite": firstGroups(tableEntry, suites),
	} {
		out, err := tryMake(t, target)
		if err != nil || len(names) == 0 {
			t.Fatalf("make %s, for %d names: %v\n%s", target, len(names), err, out)
		}
		for _, name := range names {
			if !regexp.MustCompile(`(?m)^ *` + name + ` +\S`).MatchString(out) {
				t.Errorf("make %s does not describe %s", target, name)
			}
		}
		for line := range strings.SplitSeq(out, "\n") {
			if len(line) > maxComment {
				t.Errorf("a line of make %s is wider than %d columns: %s", target, maxComment, line)
			}
		}
	}
}

// The runner passes over a line that it does not know, so a slip would drop a command silently.
func TestTheTableOfSuitesIsWellFormed(t *testing.T) {
	table := textFiles(t)["test/suites.txt"]
	for line := range strings.SplitSeq(table, "\n") {
		if !tableLine.MatchString(line) {
			t.Errorf("this line is no name, need or command: %s", line)
		}
	}
	_, table, _ = strings.Cut(table, "\n## ")
	names := firstGroups(tableEntry, table)
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			t.Errorf("%s has two entries", name)
		}
	}
	for _, name := range firstGroups(usedEntry, table) {
		if !slices.Contains(names, name) {
			t.Errorf("an entry uses %s, which does not exist", name)
		}
	}
	table = strings.ReplaceAll(table, "\n    ", " ")
	for _, m := range regexp.MustCompile(`(?m)^  \$ (.*)`).FindAllStringSubmatch(table, -1) {
		if out, err := exec.Command("bash", "-nc", m[1]).CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", m[1], err, out)
		}
	}
	table = expandBraces(table)
	for _, path := range firstGroups(regexp.MustCompile(`[ '"=](?:\./([\w/-]+\w)|(test/[\w/-]+\.(?:sh|py)))`), table) {
		if _, err := os.Stat(path); err != nil {
			t.Errorf("an entry uses %s, which does not exist", path)
		}
	}
}

// expandBraces turns ./a/{b,c} into ./a/b ./a/c, as bash does.
func expandBraces(text string) string {
	braces := regexp.MustCompile(`(\./[\w/]+)\{(.*?)\}([/.]*)`)
	return braces.ReplaceAllStringFunc(text, func(word string) string {
		m := braces.FindStringSubmatch(word)
		return m[1] + strings.ReplaceAll(m[2], ",", m[3]+" "+m[1]) + m[3]
	})
}

// testsIn returns the names of the tests and benchmarks in packages such as ./a and ./b/...
func testsIn(files map[string]string, packages []string) (names []string) {
	function := regexp.MustCompile(`(?m)^func ((?:Test|Benchmark)\w+)`)
	for path, text := range files {
		dir := "./" + filepath.Dir(path)
		has := func(pattern string) bool {
			tree, isTree := strings.CutSuffix(pattern, "...")
			return pattern == dir || isTree && strings.HasPrefix(dir+"/", tree)
		}
		if strings.HasSuffix(path, "_test.go") && slices.ContainsFunc(packages, has) {
			names = append(names, firstGroups(function, text)...)
		}
	}
	return names
}

// go test passes if -run matches nothing, so a renamed or moved test would leave its suite green.
func TestEachPatternOfASuiteFindsATest(t *testing.T) {
	files, checked := textFiles(t), 0
	selector := regexp.MustCompile(` -(?:run|bench) ['"]?((?:\^?\w+\$?\|?)*\w)`)
	table := expandBraces(strings.ReplaceAll(files["test/suites.txt"], "\n    ", " "))
	for line := range strings.Lines(strings.ReplaceAll(table, "on_systemd ", "./test/systemd ")) {
		packages := firstGroups(regexp.MustCompile(` (\./[\w/.-]+)`), line)
		if packages == nil {
			continue
		}
		for _, pattern := range firstGroups(selector, line) {
			names := testsIn(files, packages)
			for choice := range strings.SplitSeq(pattern, "|") {
				checked++
				if !slices.ContainsFunc(names, regexp.MustCompile(choice).MatchString) {
					t.Errorf("%s matches no test of %s", choice, packages)
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("found only %d patterns", checked)
	}
}

func TestCitedTargetsAndSuitesExist(t *testing.T) {
	files := textFiles(t)
	targets := firstGroups(makeRule, files["Makefile"])
	suites := append(firstGroups(tableEntry, files["test/suites.txt"]), "all", "nightly")
	for path, text := range files {
		if path == "CHANGELOG.md" || strings.HasPrefix(path, "changelog/") {
			continue
		}
		for _, name := range firstGroups(citedTarget, text) {
			if !slices.Contains(targets, name) {
				t.Errorf("%s cites make %s, which does not exist; is it make suite NAME=%[2]s?", path, name)
			}
		}
		for _, name := range firstGroups(citedSuites, text) {
			if !slices.Contains(suites, name) {
				t.Errorf("%s cites the suite %s, which test/suites.txt lacks", path, name)
			}
		}
	}
}

func TestASuiteBeginsOnlyWithAllThatItNeeds(t *testing.T) {
	const table = `## Shared needs
base:
  needs /no/such/file make
## Tests
first: has all
  needs /dev/null
  $ echo did first
second: has not
  needs @base no-such-package +no-such-program
  $ echo did second
`
	did, out, err := trySuite(t, table, "NAME=all")
	const lacks = "  /no/such/file\n  the program no-such-program\n  apt-get install no-such-package\n"
	if err == nil || len(did) > 0 || !strings.Contains(out, lacks) {
		t.Errorf("without what the second needs: %v\n%s", err, out)
	}
	if did, out, err := trySuite(t, table, "NAME=second", "ANYWAY=yes"); err != nil || len(did) != 1 {
		t.Errorf("with ANYWAY: %v\n%s", err, out)
	}
	for _, name := range []string{"base", "first third"} {
		if did, out, err := trySuite(t, table, "NAME="+name); err == nil || len(did) > 0 {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestAllSuitesRunAndAreSummedUp(t *testing.T) {
	const table = `## Tests
bad: fails in a loop
  $ for code in 1 0; do (exit $code); done
  $ echo did rest
piped: fails in a pipe
  $ false | cat
good: passes
  $ TEST='echo did' gotest -run="$ROUNDS"
      $(flags duration=3m steps=12 seed faults)
## Before a release
slow: passes
  $ echo did slow $HONEYANT_SEED
## Benchmarks
speed: is no test
  $ echo did speed
`
	did, out, err := trySuite(t, table, "NAME=all", "ROUNDS=a|b", "DURATION=1h", "SEED=7", "TESTFLAGS=-short")
	want := []string{"-count=1 -run=a|b -duration=1h -steps=12 -seed=7 -short", "slow 7"}
	summary := regexp.MustCompile(`FAILED +\d+ s  bad\nFAILED +\d+ s  piped\npassed +\d+ s  good\npassed +\d+ s  slow\n`)
	if err == nil || !slices.Equal(did, want) || !summary.MatchString(out) {
		t.Errorf("%v\n%s", err, out)
	}
	if did, out, err := trySuite(t, table, "NAME=bad", "KEEP_GOING=1"); err == nil || !slices.Equal(did, []string{"rest"}) {
		t.Errorf("with KEEP_GOING: %v\n%s", err, out)
	}
}

func TestASuiteThatIsTypedAsATargetNamesItsCommand(t *testing.T) {
	for _, name := range []string{"tutorial", "torture", "nightly"} {
		if out, err := tryMake(t, name); err == nil || !strings.Contains(out, "make suite NAME="+name) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
