package honeyant_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	makeRule  = regexp.MustCompile(`(?m)^([a-z][\w-]*):`)
	helpLine  = regexp.MustCompile(`^  (\S+) +(?:seconds|minutes|hours|\d+ (?:s|min|h))  \S`)
	innerMake = regexp.MustCompile(`(?m)^(?:\w+=\S+ )*make (.*)`)
)

// tryMake runs make without the flags and variables of a make that runs this test.
func tryMake(t *testing.T, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("needs make")
	}
	if _, err := os.Stat("Makefile"); err != nil { // also tells Go's cache of results to watch it
		t.Fatal(err)
	}
	cmd := exec.Command("make", append(args, "--no-print-directory", "VERSION=0", "COMMIT=0")...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func runMake(t *testing.T, args ...string) string {
	t.Helper()
	out, err := tryMake(t, args...)
	if err != nil {
		t.Fatalf("make %v: %v\n%s", args, err, out)
	}
	return out
}

// helpGroups returns the title of the group of each target that make help lists with a time.
func helpGroups(t *testing.T) map[string]string {
	t.Helper()
	groups, title := map[string]string{}, ""
	for line := range strings.Lines(runMake(t, "help")) {
		if m := helpLine.FindStringSubmatch(line); m != nil {
			groups[m[1]] = title
		} else if !strings.HasPrefix(line, " ") {
			title = strings.TrimSpace(line)
		}
	}
	return groups
}

func TestMakeHelpListsEveryTargetAndFits(t *testing.T) {
	text, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	groups, pages := helpGroups(t), []string{"help"}
	for _, m := range makeRule.FindAllStringSubmatch(string(text), -1) {
		if groups[m[1]] == "" {
			t.Errorf("make help lists %s in no group: end its rule with ## TIME | TEXT", m[1])
		} else {
			pages = append(pages, "help-"+m[1])
		}
	}
	for line := range strings.Lines(runMake(t, pages...)) {
		if line = strings.TrimSuffix(line, "\n"); len(line) > maxComment {
			t.Errorf("a line of help is wider than %d columns: %s", maxComment, line)
		}
	}
}

// needsOf returns the needs and packages that make help-TARGET prints.
func needsOf(t *testing.T, target string) []string {
	t.Helper()
	page := runMake(t, "help-"+target)
	if at := regexp.MustCompile(`(?m)^(Needs|Packages): `).FindStringIndex(page); at != nil {
		return strings.Fields(page[at[0]:])
	}
	return nil
}

func TestMakeTestAllRunsEveryTest(t *testing.T) {
	reached := []string{"test-all", "ci"} // ci has no test of its own
	for _, m := range innerMake.FindAllStringSubmatch(runMake(t, "-n", "test-all"), -1) {
		reached = append(reached, strings.Fields(m[1])...)
	}
	for _, variant := range []string{"NAT=2", "FAR=true"} {
		if !slices.Contains(reached, variant) {
			t.Errorf("make test-all runs no torture with %s", variant)
		}
	}
	noTests := []string{"Begin here", "Benchmarks", "Generated files", "Releasing and installing"}
	checked := needsOf(t, "test-all")
	for target, group := range helpGroups(t) {
		if slices.Contains(noTests, group) {
			continue
		}
		if !slices.Contains(reached, target) {
			t.Errorf("make test-all does not run %s: add it to all-tests", target)
		}
		for _, need := range needsOf(t, target) {
			if !slices.Contains(checked, need) {
				t.Errorf("make test-all does not check for %s, which %s needs", need, target)
			}
		}
	}
}

// A suite that nothing runs soon stops working.
func TestEachSuiteRunsInCIOrAtNight(t *testing.T) {
	find := func(pattern, file string) (words []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			words = append(words, regexp.MustCompile(`[\w-]+`).FindAllString(string(m[1]), -1)...)
		}
		return words
	}
	running := slices.Concat(find(`(?m)^[^#\n]*\brun ([a-z-]+)`, ".ci/run"), find(`(?s)target: \[(.*?)\]`, ".github/workflows/night.yml"))
	suites := find(`(?s)\nall-tests = (.*?[^\\])\n`, "Makefile")
	if len(suites) == 0 {
		t.Fatal("the Makefile lists no suites")
	}
	for _, suite := range suites {
		if !slices.Contains(running, suite) {
			t.Errorf("nothing runs make %s: add it to .ci/run or to .github/workflows/night.yml", suite)
		}
	}
}

func TestMakeTestAllBeginsOnlyWithAllThatItNeeds(t *testing.T) {
	const began = "a-suite-began"
	dir := t.TempDir()
	out, err := tryMake(t, "test-all", "MAKE=echo "+began, "PJDFSTEST="+dir, "test-all.packages=no-such-package")
	if err == nil || strings.Contains(out, began) || !strings.Contains(out, dir+"/pjdfstest") || !strings.Contains(out, " no-such-package") {
		t.Errorf("without pjdfstest and a package: %v\n%s", err, out)
	}
	runMake(t, "needs-test-all", "test-all.needs=make /dev/null", "test-all.packages=make")
}
