package honeyant_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"
)

const module = "github.com/honeyant/honeyant"

type file struct {
	path, dir string
	text      []string // by line
	lines     int
	ast       *ast.File
	fset      *token.FileSet
}

func goFiles(t *testing.T) []file {
	t.Helper()
	all, err := parseOnce()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var parseOnce = sync.OnceValues(func() (all []file, err error) {
	err = filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if name := d.Name(); path != "." && (strings.HasPrefix(name, ".") || name == "testdata" || name == "bin") {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		src, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		fset := token.NewFileSet()
		parsed, err := parser.ParseFile(fset, path, src, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := filepath.ToSlash(filepath.Dir(path))
		if dir == "." {
			dir = ""
		}
		all = append(all, file{filepath.ToSlash(path), dir, strings.Split(string(src), "\n"), strings.Count(string(src), "\n"), parsed, fset})
		return nil
	})
	return all, err
})

func isTest(f file) bool { return strings.HasSuffix(f.path, "_test.go") }

// isTestPackage tells packages that exist for tests: they may import testing.
func isTestPackage(dir string) bool {
	return strings.HasSuffix(filepath.Base(dir), "test") || strings.HasPrefix(dir, "test/") || dir == "test"
}

func TestTestingStaysInTests(t *testing.T) {
	for _, f := range goFiles(t) {
		if isTest(f) || isTestPackage(f.dir) {
			continue
		}
		for _, imp := range f.ast.Imports {
			if imp.Path.Value == `"testing"` {
				t.Errorf("%s imports testing", f.path)
			}
		}
	}
}

func TestEveryPackageHasAComment(t *testing.T) {
	has := map[string]bool{}
	seen := map[string]bool{}
	for _, f := range goFiles(t) {
		if isTest(f) {
			continue
		}
		seen[f.dir] = true
		if f.ast.Doc != nil && len(f.ast.Doc.Text()) > 40 {
			has[f.dir] = true
		}
	}
	for dir := range seen {
		if !has[dir] {
			t.Errorf("package %q has no comment that says what it is for", dir)
		}
	}
}

// Only commands may end the process.
func TestOnlyCommandsExit(t *testing.T) {
	for _, f := range goFiles(t) {
		if isTest(f) || strings.HasPrefix(f.dir, "cmd/") || strings.HasPrefix(f.dir, "test/") || f.ast.Name.Name == "main" {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			x, ok := sel.X.(*ast.Ident)
			if ok && (x.Name == "os" && sel.Sel.Name == "Exit" || x.Name == "log" && strings.HasPrefix(sel.Sel.Name, "Fatal")) {
				t.Errorf("%s: %s.%s ends the process; return an error", f.fset.Position(sel.Pos()), x.Name, sel.Sel.Name)
			}
			return true
		})
	}
}

var procPath = regexp.MustCompile("^[\"`]/?proc[/\"`]")

// What /proc shows differs between machines. One package reads it, and can say what is missing.
func TestOnePackageReadsProc(t *testing.T) {
	for _, f := range goFiles(t) {
		if isTest(f) || isTestPackage(f.dir) || f.dir == "internal/host/proc" || f.dir == "provision/localcluster" {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			if text, ok := n.(*ast.BasicLit); ok && procPath.MatchString(text.Value) {
				t.Errorf("%s names %s: add a function to internal/host/proc", f.fset.Position(n.Pos()), text.Value)
			}
		}
	}
}

// The budgets of the house rules: beyond them a thing is two things.
const (
	maxFileLines     = 800
	maxFunctionLines = 120
	maxParams        = 6 // besides ctx; methods of foreign interfaces included
)

func TestBudgets(t *testing.T) {
	for _, f := range goFiles(t) {
		if f.lines > maxFileLines {
			t.Errorf("%s has %d lines, more than %d: split it", f.path, f.lines, maxFileLines)
		}
		if !isTest(f) {
			checkFunctions(t, f)
		}
	}
}

// maxMethods bounds the methods that a type declares.
const maxMethods = 60

// largeTypes are the exceptions, with limits of their own. Add none, and raise none.
var largeTypes = map[string]int{
	"meta.Tx": 120, "filesystem/nfs.compound": 140, "filesystem/fuse.FS": 90,
	"meta/lease.Table": 80, "storage/chunk.Store": 80, "filesystem/snapshot.Manager": 70, "meta/raft.Node": 65,
}

// receivers returns the type of each method in a file.
func (f file) receivers() (types []string) {
	for _, decl := range f.ast.Decls {
		if d, ok := decl.(*ast.FuncDecl); ok && d.Recv != nil {
			for n := range ast.Preorder(d.Recv.List[0].Type) {
				if name, ok := n.(*ast.Ident); ok {
					types = append(types, name.Name)
					break // type parameters follow
				}
			}
		}
	}
	return types
}

func TestTypesStaySmall(t *testing.T) {
	methods := map[string]int{}
	for _, f := range goFiles(t) {
		if !isTest(f) {
			for _, name := range f.receivers() {
				methods[f.dir+"."+name]++
			}
		}
	}
	for name, n := range methods {
		if most := max(maxMethods, largeTypes[name]); n > most {
			t.Errorf("%s has %d methods, more than %d: give a part of it a type of its own", name, n, most)
		}
	}
	for name := range largeTypes {
		if methods[name] <= maxMethods {
			t.Errorf("%s needs no exception: delete it from largeTypes", name)
		}
	}
}

var metaFile = regexp.MustCompile(`^meta/(?:(op|ops|tx|leader|state|client)[_.]|(?:doc|aliases|rig_test)\.go$)`)

// The name of a file of meta tells its kind; see the package comment.
func TestMetaFilesShowTheirKind(t *testing.T) {
	// An operation may keep steps of Tx beside it.
	homes := map[string][]string{"Tx": {"tx", "op"}, "Leader": {"leader"}, "leadership": {"leader"}, "State": {"state"}}
	for _, f := range goFiles(t) {
		if f.dir != "meta" {
			continue
		}
		m := metaFile.FindStringSubmatch(f.path)
		if m == nil {
			t.Errorf("%s: begin its name with op_, ops_, tx_, leader_, state_ or client_", f.path)
		}
		if m == nil || isTest(f) {
			continue
		}
		evaluates := slices.ContainsFunc(f.ast.Decls, func(decl ast.Decl) bool {
			d, ok := decl.(*ast.FuncDecl)
			return ok && d.Recv != nil && d.Name.Name == "eval"
		})
		if evaluates != strings.HasPrefix(f.path, "meta/op_") {
			t.Errorf("%s: exactly the files with an operation begin with op_", f.path)
		}
		for _, name := range slices.Compact(f.receivers()) {
			if kinds := homes[name]; kinds != nil && !slices.Contains(kinds, m[1]) {
				t.Errorf("%s: methods of %s belong in a file that begins with %s_", f.path, name, kinds[0])
			}
		}
	}
}

// maxComment is the width of a comment on lines of its own, with tabs of 4 columns.
const maxComment = 100

func TestCommentsAreNarrow(t *testing.T) {
	for _, f := range goFiles(t) {
		for _, g := range f.ast.Comments {
			for _, c := range g.List {
				at := f.fset.Position(c.Pos())
				indent := 4 * (at.Column - 1) // only tabs stand before a comment on a line of its own
				if n := indent + utf8.RuneCountInString(c.Text); f.alone(at) && strings.HasPrefix(c.Text, "// ") && !strings.Contains(c.Text, "://") && n > maxComment {
					t.Errorf("%s: the comment is %d columns wide, more than %d: wrap it", at, n, maxComment)
				}
			}
		}
	}
}

// alone reports whether a comment has its line to itself.
func (f file) alone(at token.Position) bool {
	return strings.HasPrefix(strings.TrimLeft(f.text[at.Line-1], "\t"), "//")
}

func checkFunctions(t *testing.T, f file) {
	for _, decl := range f.ast.Decls {
		d, ok := decl.(*ast.FuncDecl)
		if !ok {
			continue
		}
		from, to := f.fset.Position(d.Pos()).Line, f.fset.Position(d.End()).Line
		if to-from > maxFunctionLines && !isTestPackage(f.dir) {
			t.Errorf("%s: %s has %d lines, more than %d", f.fset.Position(d.Pos()), d.Name.Name, to-from, maxFunctionLines)
		}
		if n := params(d.Type); n > maxParams {
			t.Errorf("%s: %s takes %d parameters, more than %d", f.fset.Position(d.Pos()), d.Name.Name, n, maxParams)
		}
	}
}

func params(ft *ast.FuncType) int {
	n := ft.Params.NumFields()
	if n > 0 {
		if sel, ok := ft.Params.List[0].Type.(*ast.SelectorExpr); ok && sel.Sel.Name == "Context" {
			n--
		}
	}
	return n
}

var (
	told     = regexp.MustCompile("(?m)^(?:\\d+\\. `|\\| \\w+ \\| `)([^|]*?)` ")
	lastName = regexp.MustCompile(`\w+$`)
)

// The functions by which doc/internals/architecture.md tells the way of a write and the life of a
// lease are there.
func TestToldFunctionsExist(t *testing.T) {
	text, err := os.ReadFile("doc/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, story, _ := strings.Cut(string(text), "\n## A write's way to disk\n")
	story, _, _ = strings.Cut(story, "\n## A read's")
	names := map[string]bool{}
	for _, f := range goFiles(t) {
		if f.dir != "filesystem/vfs" && f.dir != "filesystem/vfs/metacache" || isTest(f) {
			continue
		}
		for _, decl := range f.ast.Decls {
			switch d := decl.(type) {
			case *ast.FuncDecl:
				names[d.Name.Name] = true
			case *ast.GenDecl:
				for _, s := range d.Specs {
					if s, ok := s.(*ast.TypeSpec); ok {
						names[s.Name.Name] = true
					}
				}
			}
		}
	}
	found := told.FindAllStringSubmatch(story, -1)
	if len(found) < 10 {
		t.Errorf("%d functions are told of; is the page written in another way?", len(found))
	}
	for _, m := range found {
		for _, name := range strings.Split(m[1], "`, `") {
			if !names[lastName.FindString(name)] {
				t.Errorf("doc/internals/architecture.md tells of %s, which is not in vfs", name)
			}
		}
	}
}
