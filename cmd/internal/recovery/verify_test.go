package recovery

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

func TestVerifyReportInWords(t *testing.T) {
	for _, c := range []struct {
		source api.VerifySource
		code   int
		want   []string
	}{
		{api.VerifySource{Kind: "colony", State: api.VerifyOK, Backup: 1, ChunksFound: 200, ChunksRead: 100, Changed: 2}, command.Done,
			[]string{"own stores: would restore", "old data is gone: 2", "--all reads the rest"}},
		{api.VerifySource{Kind: "zone", Name: "osaka", State: api.VerifyUnchecked, Problem: "silence", SilentStores: []string{"s3 on n3"}}, command.Unreachable,
			[]string{"zone osaka: NOT CHECKED: silence", "s3 on n3", "not complete"}},
		{api.VerifySource{Kind: "bucket", Name: "b", State: api.VerifyFailed, Lost: 3, LostFiles: []api.LostFile{{Path: "/a\n\x1b[2Jb"}}}, command.Failed,
			[]string{"bucket b: FAILED", "lost: /a", "lost: 2 more", "honeyant fsck.\nWhen"}},
	} {
		r := api.VerifyReport{State: c.source.State, Sources: []api.VerifySource{c.source}}
		var out strings.Builder
		ShowVerified(&out, &r)
		_, code := VerifyVerdict(&r)
		for _, want := range c.want {
			if text := out.String(); code != c.code || !strings.Contains(text, want) || strings.Contains(text, "\x1b") || strings.Contains(text, "/a\n") {
				t.Errorf("exit code %d, want %d and %q in:\n%s", code, c.code, want, text)
			}
		}
	}
}
