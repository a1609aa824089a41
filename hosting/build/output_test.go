package build

import (
	"slices"
	"strings"
	"testing"
)

func TestOutputLosesItsColorsAndOverwrittenProgress(t *testing.T) {
	var said []string
	output := "\x1b[32mManifest generated.\x1b[39m\n10%\r\x1b[1;33m100%\r\x1b[m\na[0m] stays\n"
	SayLines(strings.NewReader(output), func(line string) { said = append(said, line) })
	if want := []string{"  Manifest generated.", "  100%", "  a[0m] stays"}; !slices.Equal(said, want) {
		t.Errorf("said %q, want %q", said, want)
	}
}
