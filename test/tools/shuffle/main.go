// Command shuffle writes an overlay for go build that gives a program a shuffled scheduler. Go's
// own scheduler runs goroutines in nearly the same order each time, so a test never meets most of
// the orders that a loaded machine produces.
//
//	go run ./test/tools/shuffle DIR
//
// The overlay is DIR/overlay.json. It is made from the installed Go's source: one file is added to
// the runtime, and the scheduler calls it. The command then builds a probe with the
// overlay, and fails unless the seed decides the order of the probe's goroutines.
//
// A seeded generator chooses the next goroutine among all that can run. In meta/raft and
// hashicorp/raft, one function call in 64 also preempts its goroutine, if that is in a synctest
// bubble. For scale, without limitCommit in meta/raft/transport.go, TestStepAsideWhileTheDiskHangs
// failed in 1 of 400 runs.
package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed testdata/scheduler.go
var scheduler []byte

//go:embed testdata/probe/main.go
var probe []byte

// The runtime's function that takes the next goroutine from a queue, and what it is to do first.
const (
	hookedFile     = "proc.go"
	hookedFunction = "runqget"
	hook           = "shuffleQueue(pp);"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: shuffle DIR")
		os.Exit(2)
	}
	err := run(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "shuffle:", err)
		os.Exit(1)
	}
}

func run(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	root, err := output(exec.Command("go", "env", "GOROOT"))
	if err != nil {
		return err
	}
	err = os.MkdirAll(dir, 0o755)
	if err != nil {
		return err
	}
	err = writeOverlay(filepath.Join(root, "src", "runtime"), dir)
	if err == nil {
		err = check(dir)
	}
	if err != nil {
		return fmt.Errorf("the overlay does not fit the Go in %s: %w\nThe overlay was written for Go 1.26. If Go has changed, adapt test/tools/shuffle", root, err)
	}
	return nil
}

// writeOverlay writes the changed files of the runtime, and their list, into dir.
func writeOverlay(runtime, dir string) error {
	installed, err := os.ReadFile(filepath.Join(runtime, hookedFile))
	if err != nil {
		return err
	}
	hooked, err := insertHook(installed)
	if err != nil {
		return fmt.Errorf("runtime/%s: %w", hookedFile, err)
	}
	files := map[string][]byte{"shuffled.go": scheduler, hookedFile: hooked}
	replace := map[string]string{}
	for name, source := range files {
		path := filepath.Join(dir, name+".txt") // not .go, or tools would take dir for a package
		replace[filepath.Join(runtime, name)] = path
		err := os.WriteFile(path, source, 0o644)
		if err != nil {
			return err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), list, 0o644)
}

// insertHook adds no line, so that stack traces still match the installed source.
func insertHook(source []byte) ([]byte, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if ok && f.Recv == nil && f.Body != nil && f.Name.Name == hookedFunction {
			at := positions.Position(f.Body.Lbrace).Offset + 1
			return slices.Concat(source[:at], []byte(hook), source[at:]), nil
		}
	}
	return nil, fmt.Errorf("there is no function %s", hookedFunction)
}

// probeRuns is how often the probe may run with one seed. A busy machine can disturb a run.
const probeRuns = 20

// check fails if the hooks compile but have no effect.
func check(dir string) error {
	source, program := filepath.Join(dir, "probe.go"), filepath.Join(dir, "probe")
	err := os.WriteFile(source, probe, 0o644)
	if err != nil {
		return err
	}
	defer os.Remove(source)
	_, err = output(exec.Command("go", "build", "-overlay", filepath.Join(dir, "overlay.json"), "-o", program, source))
	if err != nil {
		return err
	}
	first, err := repeatedOrder(program, "1")
	if err != nil {
		return err
	}
	second, err := repeatedOrder(program, "2")
	if err == nil && first == second {
		return errors.New("two seeds give the same order of goroutines")
	}
	return err
}

// repeatedOrder returns the first order that the probe prints twice with a seed.
func repeatedOrder(program, seed string) (string, error) {
	seen := map[string]bool{}
	for range probeRuns {
		c := exec.Command(program)
		c.Env = append(os.Environ(), "GOMAXPROCS=1", "HONEYANT_SEED="+seed)
		order, err := output(c)
		if err != nil || seen[order] {
			return order, err
		}
		seen[order] = true
	}
	return "", errors.New("a seed does not repeat the order of goroutines")
}

func output(c *exec.Cmd) (string, error) {
	out, err := c.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", c, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
