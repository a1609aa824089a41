package served_test

import (
	"errors"
	"log"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/users"
)

func TestAFolderThatFailsIsLoggedAndStopsNoOther(t *testing.T) {
	top, file := t.TempDir(), t.TempDir()+"/users"
	lines := "everybody writes:" + top + "/a/{user}\neverybody writes:" + top + "/b/{user}\n"
	if err := errors.Join(os.WriteFile(file, []byte(lines), 0o600), os.WriteFile(top+"/a", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	d := served.New(top)
	for range 3 {
		view, err := d.View(t.Context(), access.Visitor{Name: "anna", Users: users.Open(file)})
		if err != nil {
			t.Fatal(err)
		}
		view.Close()
	}
	if _, err := os.Stat(top + "/b/anna"); err != nil || strings.Count(logged.String(), "user=anna") != 1 {
		t.Errorf("%v; the log has %q", err, &logged)
	}
}
