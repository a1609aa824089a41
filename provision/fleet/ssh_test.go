package fleet

import (
	"testing"

	"github.com/honeyant/honeyant/internal/shell"
)

func TestScriptFitsDropbear(t *testing.T) {
	const most, arguments = 9000, 500
	if n := len(shell.Quote(asRoot)) + len(shell.Quote(script)); n > most-arguments {
		t.Errorf("a command has %d bytes before its arguments, and Dropbear takes %d", n, most)
	}
}
