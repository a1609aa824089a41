package saved

import (
	"errors"
	"strings"
	"testing"
)

func TestASecretIsWholeOrRefused(t *testing.T) {
	for name, read := range map[string]func(string) (string, error){
		"a file": func(text string) (string, error) { return Secret(strings.NewReader(text)) },
		"a line": func(text string) (string, error) { return LinesOf(strings.NewReader(text + "\n")).Next() },
	} {
		longest := "a\rb" + strings.Repeat("c", maxSecret-3)
		if got, err := read(longest); err != nil || got != longest {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
		if got, err := read(longest + "d"); !errors.Is(err, errLongSecret) {
			t.Errorf("%s that is too long: %d bytes, %v", name, len(got), err)
		}
	}
}
