package honeyant_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var fragmentName = regexp.MustCompile(`^(upgrade|safety|new|fixed)-.+\.md$`)

func TestChangelogFragmentsHaveAKind(t *testing.T) {
	paths, _ := filepath.Glob("changelog/unreleased/*") // the pattern is valid
	for _, path := range paths {
		if !fragmentName.MatchString(filepath.Base(path)) {
			t.Errorf("%s: begin its name with upgrade-, safety-, new- or fixed- (CONTRIBUTING.md)", path)
		}
	}
}

func TestTheIndexListsEveryPage(t *testing.T) {
	index, err := os.ReadFile("doc/README.md")
	if err != nil {
		t.Fatal(err)
	}
	paths, _ := filepath.Glob("doc/*/*.md") // the pattern is valid
	for _, path := range paths {
		name := strings.TrimPrefix(path, "doc/")
		if dir := filepath.Dir(name); dir != "format" && dir != "decisions" && !strings.Contains(string(index), "("+name+")") {
			t.Errorf("doc/README.md does not list %s", name)
		}
	}
	if loose, _ := filepath.Glob("doc/*.md"); len(loose) != 1 {
		t.Errorf("of %v, all but the index belong in a folder", loose)
	}
}

// textFiles returns the repository's text files by path.
func textFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && path != "." && path != ".ci"
		if d.IsDir() && (hidden || path == "bin" || d.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if !d.Type().IsRegular() || !textName.MatchString(path) {
			return nil
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

var (
	textName = regexp.MustCompile(`\.(go|md|sh|py|m?js|html|toml|yaml|service)$|^Makefile$|^test/suites\.txt$|^\.ci/\w+$`)
	docPath  = regexp.MustCompile(`\bdoc/[\w/-]+\.md\b(#[\w-]+)?`)
	link     = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	fenced   = regexp.MustCompile("(?ms)^```.*?^```")
	heading  = regexp.MustCompile(`(?m)^#+ (.*)`)
	notInID  = regexp.MustCompile(`[^\pL\d _-]`)
)

// anchors returns the names that GitHub gives to the headings of a page.
func anchors(page string) (names []string) {
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		names = append(names, strings.ReplaceAll(notInID.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return names
}

func TestLinksAndMentionedPagesExist(t *testing.T) {
	files := textFiles(t)
	check := func(where, dir, target string) {
		path, anchor, _ := strings.Cut(target, "#")
		if path == "" {
			path = filepath.Base(where)
		}
		path = filepath.Join(dir, path)
		if _, err := os.Stat(path); err != nil {
			t.Errorf("%s points to %s, which does not exist", where, target)
		} else if anchor != "" && !slices.Contains(anchors(files[path]), anchor) {
			t.Errorf("%s points to %s, but that page has no such heading", where, target)
		}
	}
	for path, text := range files {
		for _, target := range docPath.FindAllString(text, -1) {
			check(path, ".", target)
		}
		if strings.HasSuffix(path, ".md") {
			for _, m := range link.FindAllStringSubmatch(fenced.ReplaceAllString(text, ""), -1) {
				check(path, filepath.Dir(path), m[1])
			}
		}
	}
}

func TestTheTableOfPromisesNamesRealTestsAndSuites(t *testing.T) {
	files := textFiles(t)
	page := files["doc/internals/testing.md"]
	var tests strings.Builder
	for path, text := range files {
		if strings.HasSuffix(path, "_test.go") {
			tests.WriteString(text)
		}
	}
	for _, m := range regexp.MustCompile("`(Test\\w+)`").FindAllStringSubmatch(page, -1) {
		if !strings.Contains(tests.String(), "\nfunc "+m[1]+"(") {
			t.Errorf("testing.md names %s, which does not exist", m[1])
		}
	}
	suites := firstGroups(tableEntry, files["test/suites.txt"])
	for _, row := range regexp.MustCompile(`(?m)^\|.*Test.*\|(.*\|.*)\|$`).FindAllStringSubmatch(page, -1) {
		for _, name := range firstGroups(regexp.MustCompile("`([\\w-]+)"), row[1]) {
			if !slices.Contains(suites, name) {
				t.Errorf("testing.md names the suite %s, which does not exist", name)
			}
		}
	}
	promises := regexp.MustCompile(`(?m)^(\d+)\. \*\*`).FindAllStringSubmatch(files["doc/reference/guarantees.md"], -1)
	for _, m := range promises {
		if !strings.Contains(page, "\n| "+m[1]+". ") {
			t.Errorf("testing.md has no row for promise %s", m[1])
		}
	}
	if len(promises) == 0 {
		t.Error("guarantees.md has no promises; is the page written in another way?")
	}
}
