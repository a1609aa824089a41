package recovery

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
)

func TestVerifyReportInWords(t *testing.T) {
	for _, c := range []struct {
		source admin.VerifySource
		code   int
		want   []string
	}{
		{admin.VerifySource{Kind: "colony", State: admin.VerifyOK, Backup: 1, ChunksFound: 200, ChunksRead: 100, Changed: 2}, command.Done,
			[]string{"own stores: would restore", "old data is gone: 2", "--all reads the rest"}},
		{admin.VerifySource{Kind: "zone", Name: "osaka", State: admin.VerifyUnchecked, Problem: "silence", SilentStores: []string{"s3 on n3"}}, command.Unreachable,
			[]string{"zone osaka: NOT CHECKED: silence", "s3 on n3", "not complete"}},
		{admin.VerifySource{Kind: "bucket", Name: "b", State: admin.VerifyFailed, Lost: 3, LostFiles: []admin.LostFile{{Path: "/a\n\x1b[2Jb"}}}, command.Failed,
			[]string{"bucket b: FAILED", "lost: /a", "lost: 2 more", "honeyant fsck.\nWhen"}},
	} {
		r := admin.VerifyReport{State: c.source.State, Sources: []admin.VerifySource{c.source}}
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
