package controller

import (
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

func TestAPortCountsAsClosedOnlyIfEachMachineClosesIt(t *testing.T) {
	c := vfstest.NewCluster(t, 1, 1<<30)
	plant(t, c, "/a 70001 700")
	survey := func(access spec.PortAccess, unwalled string) WallInput {
		def := spec.Service{Path: "/a", Port: 8080, PortAccess: access, Release: spec.Release{App: "a"}}
		def.SetOwnUser(70001)
		report := spec.Report{Services: []spec.ServiceReport{{Path: "/a", Unwalled: unwalled}}}
		return WallInput{State: c.State(), Services: []spec.Service{def}, Machines: []spec.Machine{{Report: report}}}
	}
	wantSteps(t, survey(spec.PortClosed, ""), "")
	wantSteps(t, survey(spec.PortOpened, ""), "")
	wantSteps(t, survey(spec.PortClosed, "the kernel is old"), "/a by-hand")
	wantSteps(t, survey("", ""), "")
}

func TestAProjectThatIsReadInPlaceIsNotClosed(t *testing.T) {
	c := vfstest.NewCluster(t, 1, 1<<30)
	plant(t, c, "/a 0 700")
	def := spec.Service{Path: "/a", Command: []string{"docker", "compose", "up"}, Release: spec.Release{App: "a"}}
	survey := WallInput{State: c.State(), Services: []spec.Service{def}}
	wantSteps(t, survey, "")
	survey.InPlace = []string{"/a"}
	wantSteps(t, survey, "/a by-hand")
}
