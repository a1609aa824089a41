package localcluster_test

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
)

func TestScriptTurnsFailuresIntoErrors(t *testing.T) {
	var s localcluster.Script
	var ran []string
	s.Cleanup(func() { ran = append(ran, "first cleanup") })
	s.Cleanup(func() { s.Fatalf("stuck") })
	err := s.Try(func() {
		s.Fatalf("no %s", "leader")
		ran = append(ran, "after the failure")
	})
	if err == nil || err.Error() != "no leader" || !s.Failed() {
		t.Errorf("a fatal step: %v", err)
	}
	if err := s.Try(func() { ran = append(ran, "next step") }); err != nil {
		t.Errorf("the next step: %v", err)
	}
	if err := s.End(); err == nil || err.Error() != "stuck" {
		t.Errorf("the end: %v", err)
	}
	if want := []string{"next step", "first cleanup"}; !slices.Equal(ran, want) {
		t.Errorf("ran %q, want %q", ran, want)
	}
}
