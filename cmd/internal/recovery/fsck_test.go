package recovery

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// What nobody could look at is not said to be well.
func TestFsckVerdict(t *testing.T) {
	for _, c := range []struct {
		r    api.FsckReport
		code int
		text string
	}{
		{api.FsckReport{}, command.Done, "All is well."},
		{api.FsckReport{StoresSkipped: []string{"s2 on n2 is not up"}}, command.Unreachable, "The reachable stores are fine."},
		{api.FsckReport{StoresSkipped: []string{"s2 on n2 is not up"}, Missing: 1}, command.Failed,
			"The colony replaces missing replicas by itself; honeyant status shows the progress.\nStart the machines"},
		{api.FsckReport{LostChunks: 1, Missing: 1}, command.Failed, ""},
		{api.FsckReport{PastDamaged: 1}, command.Done, "The present files are sound, but"},
		{api.FsckReport{PastDamaged: 1, ShortChunks: 1}, command.Done, "No present file is lost."},
		{api.FsckReport{LostChunks: 1}, command.Failed, ""},
		{api.FsckReport{LostFiles: []api.LostFile{{Path: "/f"}}}, command.Failed, ""},
		{api.FsckReport{ShortChunks: 1}, command.Done, "Nothing is lost."},
		{api.FsckReport{Faults: []string{"volume 1: ..."}}, command.Failed, ""},
	} {
		if text, code := FsckVerdict(&c.r); code != c.code || !strings.HasPrefix(text, c.text) || c.text == "" && text != "" {
			t.Errorf("%+v: %q, exit code %d; want %q, %d", c.r, text, code, c.text, c.code)
		}
	}
}
