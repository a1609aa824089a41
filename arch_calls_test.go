package honeyant_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"testing"
)

// declaredMethods returns the quoted names of all constants of a type endpoint.Method.
func declaredMethods(t *testing.T) map[string]bool {
	names := map[string]bool{}
	for _, f := range goFiles(t) {
		for node := range ast.Preorder(f.ast) {
			value, ok := node.(*ast.ValueSpec)
			if !ok || len(value.Values) != 1 {
				continue
			}
			if generic, ok := value.Type.(*ast.IndexListExpr); ok {
				if name, ok := generic.X.(*ast.SelectorExpr); ok && name.Sel.Name == "Method" {
					names[stringLiteral(value.Values[0])] = true
				}
			}
		}
	}
	delete(names, "")
	return names
}

// stringLiteral returns e with its quotes, or "" if it is no literal string.
func stringLiteral(e ast.Expr) string {
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		return literal.Value
	}
	return ""
}

var transportName = regexp.MustCompile(`(?i)(^|\.)(call|ask|askLeader|patiently|runJob|command|daemon|leader)$`)

// A transport takes a context, a name, a request and a reply. Tests may use it directly, since they
// also send what no typed caller could.
func TestNoCallNamesAMethodByAString(t *testing.T) {
	methods := declaredMethods(t)
	if !methods[`"status"`] {
		t.Fatal("the declarations of the methods were not found")
	}
	for _, f := range goFiles(t) {
		if isTest(f) {
			continue
		}
		for node := range ast.Preorder(f.ast) {
			call, ok := node.(*ast.CallExpr)
			if !ok || len(call.Args) != 4 || !transportName.MatchString(types.ExprString(call.Fun)) {
				continue
			}
			if name := stringLiteral(call.Args[1]); methods[name] {
				t.Errorf("%s calls %s by its name: use its endpoint.Method", f.path, name)
			}
		}
	}
}
