package served

import (
	"strings"
	"testing"
)

func TestNothingIsServedBelowAMountPoint(t *testing.T) {
	d := New(t.TempDir())
	d.below.Store(&device{number: 1, colony: true})
	_, err := d.Enter(t.Context())
	if err == nil || !strings.Contains(err.Error(), "not mounted") || d.Requests() != 0 {
		t.Errorf("%v, %d requests", err, d.Requests())
	}
}
