package fleet

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestOnlyWhatFollowsTheMarkerIsPassedOn(t *testing.T) {
	const output = "\x00\r\n" + outputMarker + "\xff"
	for _, login := range []string{"", "no line end", outputMarker[:9], markedCommand, strings.Repeat("x", 3*maxLoginText)} {
		for _, size := range []int{1, 7, 1 << 20} {
			var got bytes.Buffer
			w := &afterMarker{to: &got}
			for piece := range slices.Chunk([]byte(login+outputMarker+output), size) {
				if n, err := w.Write(piece); n != len(piece) || err != nil {
					t.Fatal(n, err)
				}
			}
			if got.String() != output {
				t.Errorf("after %.20q, in pieces of %d: %q", login, size, &got)
			}
		}
	}
}

func TestALoginScriptEntersNoOutput(t *testing.T) {
	p, machines := newPerson(t, "one")
	machines[0].write(loginScript, `printf 'Now using node v22'; trap 'echo Goodbye' EXIT`)
	p.up("one")
	status := func(path string) error {
		out, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		_, err = Pipe(t.Context(), p.o, os.Stdin, out, []string{"status", "--json"})
		return err
	}
	path := filepath.Join(t.TempDir(), "status.json")
	err := status(path)
	if text, _ := os.ReadFile(path); err != nil || !json.Valid(text) {
		t.Errorf("%v: %s", err, text)
	}
	if err := status("/dev/full"); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("with a full disk: %v", err)
	}
}

func TestErrorsJoinTheOutputOnlyIfBothGoToOneFile(t *testing.T) {
	dir := t.TempDir()
	open := func(name string) *os.File {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}
	for errs, want := range map[string]string{"log": "abc", "errors": "ac"} {
		script := commandFor(open("log"), open(errs))
		got, err := exec.Command("sh", "-c", script, "sh", "sh", "-c", "printf a; printf b >&2; printf c").Output()
		if err != nil || string(got) != outputMarker+want {
			t.Errorf("with errors to %s, the output is %q, %v", errs, got, err)
		}
	}
}
