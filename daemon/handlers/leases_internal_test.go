package handlers

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

// Who uses a file, and who keeps others waiting, in words.
func TestLeaseSentences(t *testing.T) {
	holder := func(id, name string, exclusive bool) api.LeaseHolder {
		return api.LeaseHolder{Node: id, Name: name, Exclusive: exclusive}
	}
	for want, list := range map[string][]api.LeaseHolder{
		"": nil,
		"This machine holds an exclusive lease on it.":                                             {holder("n1", "ada", true)},
		"n2 (bob) holds an exclusive lease on it, so its last second of changes may not be shown.": {holder("n2", "bob", true)},
		"n2 (bob) has it cached under a shared lease.":                                             {holder("n2", "bob", false)},
		"n1 (ada), n2 and n3 (eve) have it cached under shared leases.":                            {holder("n1", "ada", false), holder("n2", "n2", false), holder("n3", "eve", false)},
	} {
		if got := strings.Join(leaseSentences(list, "n1"), " "); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
	wait := api.LeaseWait{LeaseHolder: holder("n2", "bob", true), Ino: 7}
	wait.WaitedSeconds = 3.21
	for _, c := range []struct {
		root, path string
		silent     float64
		want       string
	}{
		{"/srv/colony", "/a/b", 0.3, "n2 (bob) keeps others waiting for /srv/colony/a/b: it has not given it back for 3.2 s."},
		{"", "/a/b", 2, "n2 (bob) keeps others waiting for /a/b: it has not given it back for 3.2 s, and has been silent for 2.0 s."},
		{"/srv/colony", "", 0, "n2 (bob) keeps others waiting for inode 7: it has not given it back for 3.2 s."},
	} {
		wait.Path, wait.SilentSeconds = c.path, c.silent
		if got := waitSentence(wait, c.root); got != c.want {
			t.Errorf("got  %q\nwant %q", got, c.want)
		}
	}
}
