package saved

import (
	"errors"
	"strings"
	"testing"
)

func TestTextIsReadAsItWasWritten(t *testing.T) {
	for saved, want := range map[string]string{
		"": "", "a": "a", "grün": "grün", "\ufeffgrün": "grün", "\ufffd": "\ufffd",
		"\xff\xfe\xfc\x00": "ü", "\xfe\xff\x00\xfc": "ü", "\xff\xfe\x3d\xd8\x1d\xdc": "🐝", "\xff\xfe": "",
	} {
		if got, err := Decode([]byte(saved)); err != nil || string(got) != want {
			t.Errorf("%q gives %q, %v; want %q", saved, got, err, want)
		}
	}
}

func TestAnotherEncodingIsRefusedWithItsLine(t *testing.T) {
	for name, c := range map[string][2]string{
		"one Latin-1 byte":      {"KEY=grün\n# caf\xe9\n", "line 2:"},
		"after a mark":          {"\ufeffa\r\nb\r\n\xe9", "line 3:"},
		"old Mac":               {"a\rb\r\x8e", "line 3:"},
		"Shift_JIS":             {"a\n\x8e\x44\x96\x79", "line 2:"},
		"UTF-16 without a mark": {"a\x00b\x00", "line 1:"},
		"half a surrogate pair": {"\xff\xfea\x00\n\x00\x3d\xd8b\x00", "line 2:"},
		"UTF-16 that is cut":    {"\xff\xfea\x00b", "line 1:"},
		"UTF-32":                {"\xff\xfe\x00\x00a\x00\x00\x00", "line 1:"},
	} {
		got, err := Decode([]byte(c[0]))
		if !errors.Is(err, ErrNotText) || !strings.HasPrefix(err.Error(), c[1]) {
			t.Errorf("%s gives %q, %v; want a refusal of %s", name, got, err, c[1])
		}
	}
}
