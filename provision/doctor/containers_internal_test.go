package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/internal/config"
)

// colonyWith is a daemon whose colony has these volumes.
type colonyWith []volumes.Volume

func (c colonyWith) Call(_ context.Context, _ string, _, result any) error {
	*result.(*[]volumes.Volume) = c
	return nil
}

// hostWith makes a machine with these files in a new working directory.
func hostWith(t *testing.T, files map[string]string) *host {
	t.Chdir(t.TempDir()) // a socket's path must be short
	for path, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return &host{root: ".", dir: ".", cfg: &config.Config{}, daemon: colonyWith{{Name: "data"}, {Name: "db"}, {Name: "free"}}}
}

// notes wants one finding that is not good, with that text, or none.
func notes(t *testing.T, h *host, subject, want string) {
	t.Helper()
	var got []string
	for _, f := range h.check(t.Context()) {
		if f.Level != Good && !strings.Contains(f.Text, "evicts") { // that depends on the disk of the test
			got = append(got, f.Subject+": "+f.Text)
		}
	}
	if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], subject) || !strings.Contains(got[0], want)) {
		t.Errorf("%q, want %s with %q", got, subject, want)
	}
}

func TestDoctorNamesLocalVolumesThatHideTheColonys(t *testing.T) {
	h := hostWith(t, map[string]string{"run/docker.pid": fmt.Sprint(os.Getpid()), "docker.json": `{"volumes":{"data":{},"db":{}}}`})
	notes(t, h, "docker", "cannot tell")
	ln, err := net.Listen("unix", "run/docker.sock")
	if err != nil {
		t.Fatal(err)
	}
	engine := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.FormValue("filters"), "local") {
			fmt.Fprint(w, `{"Volumes":[{"Name":"own"},{"Name":"db"},{"Name":"data"}]}`)
		}
	})}
	go engine.Serve(ln)
	defer engine.Close()
	notes(t, h, "docker", "have no copies: data, db")
	h.daemon = colonyWith{{Name: "free"}}
	notes(t, h, "", "")
	h.now.err = honeyant.Unavailable
	notes(t, h, "docker", "for each volume of the colony that it knows (2)")
}

func TestDoctorNoticesOtherEngines(t *testing.T) {
	const (
		plugin  = "[engine.volume_plugins]\nhoneyant = \"/run/docker/plugins/honeyant.sock\"\n"
		conf    = "etc/containers/containers.conf"
		table   = "proc/self/mountinfo"
		private = "20 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
		shared  = "20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"
	)
	for _, c := range []struct {
		files         map[string]string
		subject, want string
	}{
		{map[string]string{"sys/fs/selinux/enforce": "1", table: private}, "", ""},
		{map[string]string{"snap/docker/current": ""}, "docker", "is a snap"},
		{map[string]string{"usr/bin/podman": "", conf: "# honeyant.sock"}, "podman", "does not know"},
		{map[string]string{"usr/bin/podman": "", conf: "#volume_plugin_timeout = 5\n" + plugin}, "podman", "5 s"},
		{map[string]string{"usr/bin/podman": "", conf + ".d/honeyant.conf": "[engine]\nvolume_plugin_timeout = 120\n" + plugin}, "", ""},
		{map[string]string{"var/lib/docker": "", "sys/fs/selinux/enforce": "1"}, "selinux", "enforcing"},
		{map[string]string{"var/lib/docker": "", "sys/fs/selinux/enforce": "0"}, "", ""},
		{map[string]string{"var/lib/kubelet": "", table: private}, "kubelet", "/srv is not on a shared mount"},
		{map[string]string{"var/lib/kubelet": "", table: shared + "21 20 8:2 / /srv rw - ext4 /dev/sda2 rw\n"}, "kubelet", "not on a shared mount"},
		{map[string]string{"var/lib/kubelet": "", table: shared + "21 20 8:2 / /sr rw - ext4 /dev/sda2 rw\n"}, "", ""},
	} {
		notes(t, hostWith(t, c.files), c.subject, c.want)
	}
}

func TestDoctorKnowsTheKubeletsLimit(t *testing.T) {
	h := hostWith(t, map[string]string{"var/lib/kubelet": ""})
	h.cfg = &config.Config{MetadataReserve: 1 << 50, Stores: []config.Store{{Path: "var"}}}
	if all := h.checkKubeletDisks(); len(all) != 1 || all[0].Level != Note || !strings.Contains(all[0].Text, "less than 15 % free") {
		t.Errorf("%+v", all)
	}
}
