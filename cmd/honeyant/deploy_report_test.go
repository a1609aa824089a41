//go:build linux && !desk

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/deploy"
)

func TestTheWaysToKeptDataAreNamed(t *testing.T) {
	restored := &spec.ReleaseRecord{App: "shop", Number: 5, Restored: true}
	var text strings.Builder
	showKeptData(&text, restored, deploy.Outcome{Release: restored})
	if text.Len() > 0 {
		t.Errorf("a restart has replaced no data, but it prints:\n%s", &text)
	}
	showKeptData(&text, &spec.ReleaseRecord{App: "shop", Number: 2}, deploy.Outcome{Release: restored, CutOff: 3})
	for _, want := range []string{"rollback shop --before 5 --data", "rollback shop --before 3 --data"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is not in:\n%s", want, &text)
		}
	}
}

func TestARollbackNamesTheReleaseThatIsBack(t *testing.T) {
	second, third := &spec.ReleaseRecord{Number: 2}, &spec.ReleaseRecord{Number: 3}
	third.SetCause(spec.ReleaseCause{Kind: spec.RollbackRelease, BackTo: 1})
	var text strings.Builder
	showOrigin(&text, nil, second)
	showOrigin(&text, second, third)
	showOrigin(&text, third, third) // a restart
	if text.String() != "It has the files of release 1 again.\n" {
		t.Error(&text)
	}
}
