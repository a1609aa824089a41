// Command ifheads finds changes of state that hide in the head of an if statement:
//
//	if b.saved = b.number; err != nil {
//
// Whoever removes such a branch removes the change too. The command reads the output of
// git diff -U0, and checks the lines that it adds.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

func main() {
	found, err := check(os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, "ifheads:", err)
		os.Exit(2)
	}
	for _, at := range found {
		fmt.Printf("%s: put the statement before the if on a line of its own\n", at)
	}
	if len(found) > 0 {
		os.Exit(1)
	}
}

// check returns the added if statements that hide a change.
func check(diff io.Reader) (found []token.Position, err error) {
	text, err := io.ReadAll(diff)
	if err != nil {
		return nil, err
	}
	added := addedLines(string(text))
	files := token.NewFileSet()
	for _, name := range slices.Sorted(maps.Keys(added)) {
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			branch, ok := node.(*ast.IfStmt)
			if !ok || !hidesChange(branch) {
				continue
			}
			at := files.Position(branch.Pos())
			if added[name][at.Line] {
				found = append(found, at)
			}
		}
	}
	return found, nil
}

// hunkHeader captures the first line of a hunk in the new file, and its length unless that is 1.
var hunkHeader = regexp.MustCompile(`^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// addedLines returns the numbers of the added lines, by file.
func addedLines(diff string) map[string]map[int]bool {
	added := map[string]map[int]bool{}
	var lines map[int]bool
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ b/"); ok {
			lines = map[int]bool{}
			added[strings.TrimSpace(name)] = lines
		}
		hunk := hunkHeader.FindStringSubmatch(line)
		if hunk == nil {
			continue
		}
		first, _ := strconv.Atoi(hunk[1])
		length, err := strconv.Atoi(hunk[2])
		if err != nil {
			length = 1
		}
		for i := range length {
			lines[first+i] = true
		}
	}
	return added
}

// hidesChange reports whether the head of a branch does something that its condition does not read.
func hidesChange(branch *ast.IfStmt) bool {
	read := map[string]bool{}
	for node := range ast.Preorder(branch.Cond) {
		if e, ok := node.(ast.Expr); ok {
			read[types.ExprString(e)] = true
		}
	}
	isRead := func(e ast.Expr) bool { return read[types.ExprString(e)] }
	switch head := branch.Init.(type) {
	case nil:
		return false
	case *ast.IncDecStmt:
		return !isRead(head.X)
	case *ast.AssignStmt:
		if head.Tok == token.DEFINE {
			return false
		}
		if len(head.Rhs) == 1 { // one call may have several results
			return !slices.ContainsFunc(head.Lhs, isRead)
		}
		return slices.ContainsFunc(head.Lhs, func(e ast.Expr) bool { return !isRead(e) })
	}
	return true
}
