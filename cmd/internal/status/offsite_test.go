package status

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
)

func TestStatusSaysWhatIsCoveredOffSite(t *testing.T) {
	root := api.UncoveredDir{Path: "/", Reason: "it has no far= or bucket="}
	for want, o := range map[string]api.OffSiteStatus{
		"offsite nothing has a copy": {Counted: true, Bytes: 5, UncoveredBytes: 5, Uncovered: []api.UncoveredDir{root}},
		"offsite counting":           {Covered: []string{"/"}},
		"offsite no file data yet":   {Counted: true, Covered: []string{"/"}},
		"1000 B of 1000 B is covered (100%); the newest changes have not arrived yet": {Counted: true, Behind: true, Bytes: 1000, CoveredBytes: 1000, Covered: []string{"/"}},

		"999 B of 1000 B is covered (99%), 1 B left out not covered: some data that only the trash": {Counted: true, Bytes: 1000, CoveredBytes: 999, UncoveredBytes: 1, Covered: []string{"/"}},
		`(0%), 2 B on its way not covered: /mnt (it has no far= or bucket=), except /mnt/a\nb, and 3 more`: {Counted: true, Bytes: 2, PendingBytes: 2,
			Covered: []string{"/a\nb"}, MoreCovered: 3, Uncovered: []api.UncoveredDir{root}},
		"not covered: 7 more": {Covered: []string{"/"}, Uncovered: make([]api.UncoveredDir, shownDirs+2), MoreUncovered: 5},
	} {
		var out strings.Builder
		showOffSite(&out, &api.Status{OffSite: &o, Mounts: []api.MountStatus{{Path: "/mnt"}}})
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
