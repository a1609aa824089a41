package honeyant_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// readersOfErrorText may look into the text of an error, for these reasons.
var readersOfErrorText = map[string]string{
	"daemon/inodes.go":                      "libraries drop the errno",
	"gateway/selftest/trial.go":             "it only words a message",
	"gateway/server/colony_monitor.go":      "it only words a message",
	"gateway/server/colony_certificates.go": "the error is Caddy's",
	"gateway/server/locate.go":              "the error is Caddy's",
	"gateway/upstream/errors.go":            "crypto/tls has no type for it",
	"hosting/database/app_postgres.go":      "the words are PostgreSQL's",
	"provision/fleet/supply.go":             "the words are those of ssh",
	"storage/bucket/lock.go":                "the words are the provider's",
	"storage/chunk/mismatch.go":             "the words are part of the protocol",
}

var textMatcher = regexp.MustCompile(`^strings\.(Contains|Has|Cut|Index|LastIndex|EqualFold)|\.(MatchString|Find\w*String\w*)$`)

// hasErrorText reports whether an expression has a call of Error, or a variable that holds one.
func hasErrorText(e ast.Node, variables map[string]bool) bool {
	for node := range ast.Preorder(e) {
		if name, ok := node.(*ast.Ident); ok && variables[name.Name] || isErrorCall(node) {
			return true
		}
	}
	return false
}

func isErrorCall(node ast.Node) bool {
	call, ok := node.(*ast.CallExpr)
	return ok && len(call.Args) == 0 && strings.HasSuffix(types.ExprString(call.Fun), ".Error")
}

// errorTextMatches returns the places of a function that decide by the text of an error. Two texts
// may be compared with each other, as a log does to leave out repetitions.
func errorTextMatches(function ast.Node) (found []string) {
	variables := map[string]bool{}
	for node := range ast.Preorder(function) {
		switch node := node.(type) {
		case *ast.AssignStmt:
			if name, ok := node.Lhs[0].(*ast.Ident); ok && len(node.Rhs) == 1 && isErrorCall(node.Rhs[0]) {
				variables[name.Name] = true
			}
		case *ast.CallExpr:
			if textMatcher.MatchString(types.ExprString(node.Fun)) && hasErrorText(node, variables) {
				found = append(found, types.ExprString(node))
			}
		case *ast.BinaryExpr:
			isLiteral := len(stringLiteral(node.X)+stringLiteral(node.Y)) > len(`""`)
			if (node.Op == token.EQL || node.Op == token.NEQ) && isLiteral && hasErrorText(node, variables) {
				found = append(found, types.ExprString(node))
			}
		case *ast.SwitchStmt:
			if isErrorCall(node.Tag) {
				found = append(found, "switch "+types.ExprString(node.Tag))
			}
		}
	}
	return found
}

func TestNoDecisionRestsOnTheTextOfAnError(t *testing.T) {
	for _, f := range goFiles(t) {
		if isTest(f) || strings.HasPrefix(f.path, "test/") {
			continue
		}
		var found []string
		for _, declaration := range f.ast.Decls {
			found = append(found, errorTextMatches(declaration)...)
		}
		if _, mayRead := readersOfErrorText[f.path]; len(found) > 0 && !mayRead {
			t.Errorf("%s decides by text; use errors.Is, a Kind or a field: %s", f.path, found)
		}
	}
}
