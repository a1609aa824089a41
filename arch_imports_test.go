package honeyant_test

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// common are the top folders that all may import. "" is the root package.
var common = []string{"", "internal", "dist", "doc"}

var (
	subjectRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*\\|(.*)\\|$")
	layerRow   = regexp.MustCompile(`(?m)^//\t(\w+(?:, \w+)*)  `)
	quotedWord = regexp.MustCompile("`(\\w+)`")
)

// importTable reads from the architecture which subjects each top folder may import.
func importTable(t *testing.T) map[string][]string {
	page, err := os.ReadFile("doc/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Subjects\n")
	section, _, _ = strings.Cut(section, "\n## ")
	table := map[string][]string{}
	for _, top := range common {
		table[top] = nil
	}
	for _, row := range subjectRow.FindAllStringSubmatch(section, -1) {
		var allowed []string
		for _, word := range quotedWord.FindAllStringSubmatch(row[2], -1) {
			allowed = append(allowed, word[1])
		}
		table[row[1]] = allowed
	}
	return table
}

func topFolder(dir string) string {
	top, _, _ := strings.Cut(dir, "/")
	return top
}

func TestImportsFollowTheTable(t *testing.T) {
	table := importTable(t)
	for _, f := range goFiles(t) {
		from := topFolder(f.dir)
		if isTest(f) || from == "test" || from == "cmd" {
			continue
		}
		allowed, listed := table[from]
		if !listed {
			t.Errorf("%s: the table in doc/internals/architecture.md has no subject %s", f.path, from)
			continue
		}
		for _, imp := range f.ast.Imports {
			path, _ := strconv.Unquote(imp.Path.Value)
			if f.dir == "" && strings.Contains(path, ".") {
				t.Errorf("%s imports %s: the root package is standard library only", f.path, path)
			}
			target, isOwn := strings.CutPrefix(path, module+"/")
			to := topFolder(target)
			if isOwn && to != from && !slices.Contains(common, to) && !slices.Contains(allowed, to) {
				t.Errorf("%s imports %s, but %s may import only %v", f.path, target, from, allowed)
			}
		}
	}
}

func TestHostingFollowsItsLayers(t *testing.T) {
	doc, err := os.ReadFile("hosting/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	layers := map[string]int{}
	for i, row := range layerRow.FindAllStringSubmatch(string(doc), -1) {
		for name := range strings.SplitSeq(row[1], ", ") {
			layers[name] = i
		}
	}
	for _, f := range goFiles(t) {
		dir, isHosting := strings.CutPrefix(f.dir, "hosting/")
		if !isHosting || isTest(f) || isTestPackage(f.dir) {
			continue
		}
		from := topFolder(dir)
		if _, listed := layers[from]; !listed {
			t.Errorf("%s: the layers in hosting/doc.go lack %s", f.path, from)
			continue
		}
		for _, imp := range f.ast.Imports {
			path, _ := strconv.Unquote(imp.Path.Value)
			target, isOwn := strings.CutPrefix(path, module+"/hosting/")
			if to := topFolder(target); isOwn && to != from && layers[to] >= layers[from] {
				t.Errorf("%s imports %s, which is not above %s in hosting/doc.go", f.path, to, from)
			}
		}
	}
}
