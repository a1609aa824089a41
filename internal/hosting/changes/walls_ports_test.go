package changes

import (
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/volume/volumetest"
)

func TestAPortCountsAsClosedOnlyIfEachMachineClosesIt(t *testing.T) {
	c := volumetest.NewCluster(t, 1, 1<<30)
	plant(t, c, "/a 70001 700")
	survey := func(access hosting.PortAccess, unwalled string) WallSurvey {
		def := hosting.Service{Path: "/a", Port: 8080, PortAccess: access, Release: hosting.Release{App: "a"}}
		def.SetOwnUser(70001)
		report := hosting.Report{Services: []hosting.ServiceReport{{Path: "/a", Unwalled: unwalled}}}
		return WallSurvey{State: c.State(), Services: []hosting.Service{def}, Machines: []hosting.Machine{{Report: report}}}
	}
	wantSteps(t, survey(hosting.PortClosed, ""), "")
	wantSteps(t, survey(hosting.PortOpened, ""), "")
	wantSteps(t, survey(hosting.PortClosed, "the kernel is old"), "/a by-hand")
	wantSteps(t, survey("", ""), "")
}

func TestAProjectThatIsReadInPlaceIsNotClosed(t *testing.T) {
	c := volumetest.NewCluster(t, 1, 1<<30)
	plant(t, c, "/a 0 700")
	def := hosting.Service{Path: "/a", Command: []string{"docker", "compose", "up"}, Release: hosting.Release{App: "a"}}
	survey := WallSurvey{State: c.State(), Services: []hosting.Service{def}}
	wantSteps(t, survey, "")
	survey.InPlace = []string{"/a"}
	wantSteps(t, survey, "/a by-hand")
}
