package noderestore

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/daemon/setup"
)

func TestAUnitWithAnotherMachinesAddressIsEditedFirst(t *testing.T) {
	for command, foreign := range map[string]string{
		"mariadbd --bind-address=192.0.2.77":  "192.0.2.77",
		"app --listen [2001:db8::7]:80":       "2001:db8::7",
		"redis-server --bind 127.0.0.1 ::1":   "",
		"app --listen 0.0.0.0:80 at 12:30:00": "",
	} {
		name := setup.Services + "db.service"
		r := Restorer{Setup: setup.Setup{Files: map[string][]byte{name: []byte("ExecStart=" + command)}}, Copies: t.TempDir()}
		r.adviseUnit(name, "db.service")
		step := r.Again[0]
		if edited := strings.HasPrefix(step.Command, "${EDITOR"); edited != (foreign != "") || !strings.Contains(step.What, foreign) {
			t.Errorf("%s: %+v", command, step)
		}
	}
}
