package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
)

// Every answer says what it is; what has a schema of its own keeps it, and lists stay lists.
func TestAnswersHaveASchema(t *testing.T) {
	root := newProgram(func(string) {}).Root()
	named(root)
	for _, c := range root.Commands() {
		if c.Name() == "status" {
			if err := c.RunE(c, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, tc := range []struct {
		v    any
		want string
	}{
		{struct {
			A int `json:"a"`
		}{1}, `{"schema":"ant-status/1","a":1}`},
		{struct{}{}, `{"schema":"ant-status/1"}`},
		{[]map[string]int{{"b": 2}}, `[{"schema":"ant-status/1","b":2}]`},
		{map[string]string{"schema": "honeyant-bench/1"}, `{"schema":"honeyant-bench/1"}`},
		{[]string{"x"}, `["x"]`}, {3, `3`},
	} {
		var out strings.Builder
		if err := PrintJSON(&out, tc.v); err != nil {
			t.Fatal(err)
		}
		got := strings.NewReplacer("\n", "", " ", "").Replace(out.String())
		if got != tc.want {
			t.Errorf("%s, want %s", got, tc.want)
		}
	}
}

// Under --json an error is JSON in one line on standard error.
func TestErrorsAreJSON(t *testing.T) {
	old := os.Stderr
	defer func() { os.Stderr = old }()
	file, err := os.Create(filepath.Join(t.TempDir(), "err"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	os.Stderr = file
	newProgram(nil).printError([]string{"status", "--json"}, honeyant.E("x", honeyant.NotExist, "n9", nil))
	text, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	var f failure
	if err := json.Unmarshal(text, &f); err != nil || f.Schema != "honeyant-error/1" || f.Code != Failed || !strings.Contains(f.Error, "n9") || f.Kind == "" {
		t.Errorf("%v: %s", err, text)
	}
}

func TestSecretsComeFromElsewhere(t *testing.T) {
	file := filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(file, []byte("https://example.org/x \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOOK", "https://example.org/x")
	t.Setenv("EMPTY", "")
	for _, value := range []string{"@" + file, "env:HOOK", "https://example.org/x"} {
		if got, err := Secret(value); err != nil || got != "https://example.org/x" {
			t.Errorf("%s: %q, %v", value, got, err)
		}
	}
	for _, value := range []string{"env:EMPTY", "@/nowhere"} {
		if _, err := Secret(value); newProgram(nil).ExitCode(err) != Refused {
			t.Errorf("%s: %v", value, err)
		}
	}
}

// A narrow window loses columns, not the shape of the table.
func TestTablesFitTheWindow(t *testing.T) {
	t.Setenv("COLUMNS", "40")
	var out strings.Builder
	PrintWideTable(&out, []string{"plan", "price", "source"}, [][]string{{"lightsail/nano", "$5.00", "a page with a long name"}, {strings.Repeat("very-long-name-", 4), "$6.00", "x"}}, "source")
	for line := range strings.Lines(out.String()) {
		if n := len([]rune(strings.TrimSpace(line))); n > 40 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	if !strings.Contains(out.String(), "$6.00") || !strings.Contains(out.String(), "Widen the window to see: source.") || !strings.Contains(out.String(), "…") {
		t.Error(out.String())
	}
}

func TestHelpFitsTheWindow(t *testing.T) {
	got := reflow("One two\nthree four five six.\n\nCodes:\n  0  seven eight nine ten\n  1  short", 20)
	if want := "One two three four\nfive six.\n\nCodes:\n  0  seven eight\n     nine ten\n  1  short\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestEveryTableFitsTheWindow(t *testing.T) {
	t.Setenv("COLUMNS", "50")
	var out strings.Builder
	PrintTable(&out, slices.Repeat([]string{"a\x1b[2J heading"}, 9), [][]string{slices.Repeat([]string{strings.Repeat("x", 30)}, 9)})
	for line := range strings.SplitSeq(out.String(), "\n") {
		if columns(line) > 50 || strings.Contains(line, "\x1b") {
			t.Errorf("%q", line)
		}
	}
}

func TestCtrlCEndsAPrompt(t *testing.T) {
	_, err := Input(func() (string, error) {
		err := syscall.Kill(os.Getpid(), syscall.SIGINT)
		<-t.Context().Done()
		return "", err
	})
	if err == nil || err.Error() != "interrupted" {
		t.Errorf("got %v", err)
	}
}
