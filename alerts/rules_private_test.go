package alerts_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/alerts"
)

func TestStatusNamesPrivateFilesWithTheStepThatHidesThem(t *testing.T) {
	for app, step := range map[string]string{"": "honeyant site add", "blog": "--name blog --private hide"} {
		h := newHosts()
		h.Hosting.Sites[0].App = app
		h.site(1).PrivateFiles = []string{"dump.gz", ".npmrc"}
		if _, keys := h.judge(1); keys != "private/example.org shown" {
			t.Fatal(keys)
		}
		found := alerts.Judge(h.Snapshot, &alerts.Settings{}, nil)
		f := found[slices.IndexFunc(found, func(f alerts.Finding) bool { return f.Key == "private/example.org" })]
		if strings.Contains(f.Title, "dump.gz") || !strings.Contains(f.Cause, "dump.gz and .npmrc") || !strings.Contains(f.Do, step) {
			t.Errorf("%+v", f)
		}
	}
}
