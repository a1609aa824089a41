package handlers

import (
	"errors"
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestErrorsNameThePathOfTheMount(t *testing.T) {
	for want, err := range map[string]error{
		"/srv/colony/d/f: does not exist": &honeyant.Error{Kind: honeyant.NotExist, Object: "/d/f", Node: 2},
		"/srv/colony: it is all":          fmt.Errorf("asked: %w", honeyant.E("", honeyant.Invalid, "/", errors.New("it is all"))),
		"daily: already exists":           honeyant.E("", honeyant.Exist, "daily", nil),
		"plain":                           errors.New("plain"),
	} {
		if got := mountedAt("/srv/colony", err); honeyant.Plain(got) != want || honeyant.KindOf(got) != honeyant.KindOf(err) {
			t.Errorf("%q, want %q", honeyant.Plain(got), want)
		}
	}
	if err := mountedAt("/srv/colony", nil); err != nil {
		t.Error(err)
	}
}

func TestErrorsNameAPathOutsideTheMountsOnce(t *testing.T) {
	root, _, err := (&paths{mounts: &fakeMounts{}}).within("/etc/foo")
	if got := honeyant.Plain(mountedAt(root, err)); got != "/etc/foo: not in a mount" {
		t.Errorf("got %q", got)
	}
}
