package served

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/access"
)

func TestNothingIsServedBelowAMountPoint(t *testing.T) {
	d := New(t.TempDir())
	d.below.Store(&device{number: 1, colony: true})
	_, err := d.Enter(t.Context())
	if err == nil || !strings.Contains(err.Error(), "not mounted") || d.Requests() != 0 {
		t.Errorf("%v, %d requests", err, d.Requests())
	}
}

func TestAUserLeavesPlacesForOthers(t *testing.T) {
	d := New(t.TempDir())
	enter := func(user string) (*access.View, error) { return d.View(t.Context(), access.Visitor{Name: user}) }
	var last *access.View
	for range maxUserRequests {
		view, err := enter("anna")
		if err != nil {
			t.Fatal(err)
		}
		defer view.Close()
		last = view
	}
	for i, c := range []struct {
		user string
		gets bool
	}{{"anna", false}, {"otto", true}, {"anna", true}} {
		if i == 2 {
			last.Close()
		}
		view, err := enter(c.user)
		if (err == nil) != c.gets {
			t.Fatalf("%+v: %v", c, err)
		}
		if err == nil {
			view.Close()
		}
	}
}
