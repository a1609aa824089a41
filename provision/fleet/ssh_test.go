package fleet

import "testing"

func TestScriptFitsDropbear(t *testing.T) {
	const most, arguments = 9000, 500
	if n := len(quote(asRoot)) + len(quote(script)); n > most-arguments {
		t.Errorf("a command has %d bytes before its arguments, and Dropbear takes %d", n, most)
	}
}
