package dotenv

import (
	"maps"
	"strings"
	"testing"
)

func TestFilesAsPeopleWriteThem(t *testing.T) {
	const file = `# The shop
export A=plain # a comment
  B = two words  
PASSWORD=pa$$w#rd$A
EMPTY=
NONE= # nothing
SINGLE='${A} \n "x"' # as it is
DOUBLE="${A}\n\"x\" \${A} C:\path"
KEY="first
second"
FALLBACK=${EMPTY:-other}/${A}
URL=postgres://u:p@h/d?a=b
A=later`
	want := map[string]string{
		"A": "later", "B": "two words", "PASSWORD": "pa$$w#rd$A", "EMPTY": "", "NONE": "", "SINGLE": `${A} \n "x"`,
		"DOUBLE": "plain\n\"x\" ${A} C:\\path", "KEY": "first\nsecond", "FALLBACK": "other/plain", "URL": "postgres://u:p@h/d?a=b",
	}
	wide := "\xff\xfe"
	for _, c := range []byte(file) {
		wide += string([]byte{c, 0})
	}
	for name, text := range map[string]string{"Unix": file, "Notepad": "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n"), "PowerShell": wide} {
		got, err := Read(strings.NewReader(text))
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestMistakesNameTheirLineAndNoValue(t *testing.T) {
	doubling := "A=secret\n" + strings.Repeat("A=${A}${A}\n", 40)
	for text, want := range map[string]string{
		"A=1\nsecret":            "line 2: write NAME=value",
		"\nA=\"secret":           "line 2: A: its closing quote",
		"A='it's secret'":        "line 1: A: text follows",
		"A=${secret}":            "line 1: A: its ${...}",
		"A=1\nB=${A:-${secret}}": "line 2: B: it has one ${...} inside",
		doubling:                 "larger than",
		"A=secret\n# caf\xe9":    "line 2: it is not text",
		"A=secret\x00":           "not text",
		strings.Repeat("#", 1e6): "larger than",
	} {
		_, err := Read(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%.30q: %v, want %q", text, err, want)
		}
	}
}
