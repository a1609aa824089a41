package recovery

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
)

// What nobody could look at is not said to be well.
func TestFsckVerdict(t *testing.T) {
	for _, c := range []struct {
		r    admin.FsckReport
		code int
		text string
	}{
		{admin.FsckReport{}, command.Done, "All is well."},
		{admin.FsckReport{StoresSkipped: []string{"s2 on n2 is not up"}}, command.Unreachable, "The reachable stores are fine."},
		{admin.FsckReport{StoresSkipped: []string{"s2 on n2 is not up"}, Missing: 1}, command.Failed,
			"The colony replaces missing replicas by itself; honeyant status shows the progress.\nStart the machines"},
		{admin.FsckReport{LostChunks: 1, Missing: 1}, command.Failed, ""},
		{admin.FsckReport{PastDamaged: 1}, command.Done, "The present files are sound, but"},
		{admin.FsckReport{PastDamaged: 1, ShortChunks: 1}, command.Done, "No present file is lost."},
		{admin.FsckReport{LostChunks: 1}, command.Failed, ""},
		{admin.FsckReport{LostFiles: []admin.LostFile{{Path: "/f"}}}, command.Failed, ""},
		{admin.FsckReport{ShortChunks: 1}, command.Done, "Nothing is lost."},
		{admin.FsckReport{Faults: []string{"volume 1: ..."}}, command.Failed, ""},
	} {
		if text, code := FsckVerdict(&c.r); code != c.code || !strings.HasPrefix(text, c.text) || c.text == "" && text != "" {
			t.Errorf("%+v: %q, exit code %d; want %q, %d", c.r, text, code, c.text, c.code)
		}
	}
}
