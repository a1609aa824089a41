package api

import (
	"cmp"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	module = "github.com/honeyant/honeyant"
	list   = "testdata/released.txt"
)

var add = flag.String("add", "", "add the names of the release in this directory to "+list)

func TestReleasedNames(t *testing.T) {
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	released := slices.Collect(strings.Lines(string(text)))
	if *add != "" {
		names, _ := exported(t, *add)
		released = slices.AppendSeq(released, maps.Keys(names))
		slices.Sort(released)
		released = slices.Compact(released)
		if err := os.WriteFile(list, []byte(strings.Join(released, "")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if len(released) == 0 {
		t.Fatal(list, " is empty")
	}
	names, moved := exported(t, "../..")
	maps.Copy(moved, renamedInternal)
	present := facts{}
	for line := range names {
		present[moved.resolve(line)] = true
	}
	for _, line := range released {
		if !present[moved.resolve(line)] {
			t.Errorf("released, but gone or changed: %s", line)
		}
	}
}

// aliases maps exported aliases to their types. A type that leaves an alias behind has not changed.
type aliases map[string]string

// renamedInternal has the internal types that released fields mention by an older name. No other
// program can write such a name, so it is free to change. A field of any other type still fails.
var renamedInternal = aliases{
	"jobs.Status":   "hosting.JobStatus",
	"overview.Apps": "availability.Overview",
}

var qualified = regexp.MustCompile(`\w+\.\w+`)

// resolve replaces the aliases in what a line says about a name.
func (a aliases) resolve(line string) string {
	name, fact, _ := strings.Cut(line, " ")
	return name + " " + qualified.ReplaceAllStringFunc(fact, func(t string) string { return cmp.Or(a[t], t) })
}

// exported returns a line for each fact about a module that other programs may rely on.
func exported(t *testing.T, dir string) (facts, aliases) {
	// go test repeats a cached result unless a file that the test looked at has changed.
	if err := filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Name() == ".git" && info.IsDir() {
			return fs.SkipDir
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "list", "-export", "-f", "{{if .GoFiles}}{{.Name}} {{.ImportPath}} {{.Export}}{{end}}", "./...")
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal("go list: ", err)
	}
	compiled := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if f := strings.SplitN(strings.TrimSpace(line), " ", 3); f[0] != "main" && !strings.Contains(f[1]+"/", "/internal/") {
			compiled[f[1]] = f[2]
		}
	}
	load := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	all, moved := facts{}, aliases{}
	for path := range compiled {
		pkg, err := load.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				o := pkg.Scope().Lookup(name)
				all.object(short(pkg)+"."+name, o)
				if o, ok := o.(*types.TypeName); ok && o.IsAlias() {
					moved[describe(o.Type())] = describe(types.Unalias(o.Type()))
				}
			}
		}
	}
	return all, moved
}

type facts map[string]bool

func (f facts) add(name, format string, args ...any) {
	f[name+" "+fmt.Sprintf(format, args...)+"\n"] = true
}

// object leaves out the values of constants: limits and the format level may change.
func (f facts) object(name string, o types.Object) {
	switch o.(type) {
	case *types.Const:
		f.add(name, "const %s", describe(o.Type()))
	case *types.Var:
		f.add(name, "var %s", describe(o.Type()))
	case *types.Func:
		f.add(name, "%s", describe(o.Type()))
	case *types.TypeName:
		f.members(name, o.Type())
	}
}

func (f facts) members(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		f.add(name, "struct")
		if types.Comparable(t) {
			f.add(name, "comparable")
		}
		for field := range u.Fields() {
			if field.Exported() {
				f.add(name+"."+field.Name(), "%s", describe(field.Type()))
			}
		}
	case *types.Interface:
		if slices.ContainsFunc(slices.Collect(u.Methods()), func(m *types.Func) bool { return !m.Exported() }) {
			f.add(name, "interface")
		} else { // a new method would break other people's implementations
			f.add(name, "interface of %d", u.NumMethods())
		}
	default:
		f.add(name, "type %s", describe(u))
	}
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			f.add(name+"."+m.Obj().Name(), "%s", describe(m.Type()))
		}
	}
}

// describe prints a type without the names of parameters.
func describe(t types.Type) string {
	sig, ok := t.(*types.Signature)
	if !ok {
		return types.TypeString(t, (*types.Package).Name)
	}
	tuple := func(vars *types.Tuple) (list []string) {
		for v := range vars.Variables() {
			list = append(list, describe(v.Type()))
		}
		return list
	}
	params, results := tuple(sig.Params()), tuple(sig.Results())
	if last := len(params) - 1; sig.Variadic() {
		params[last] = "..." + strings.TrimPrefix(params[last], "[]")
	}
	return strings.TrimSpace(fmt.Sprintf("func(%s) %s", strings.Join(params, ", "), strings.Join(results, ", ")))
}

func short(pkg *types.Package) string {
	if pkg.Path() == module {
		return pkg.Name()
	}
	return strings.TrimPrefix(pkg.Path(), module+"/")
}
