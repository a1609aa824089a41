package doctor

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/filesystem/fuse/uring"
)

func TestDoctorTellsTheTransport(t *testing.T) {
	for name, c := range map[string]struct {
		state uring.State
		root  bool
		level Level
		says  string
		mend  string
	}{
		"an old kernel":   {uring.State{}, true, Note, "over /dev/fuse: this kernel has no", ""},
		"forbidden":       {uring.State{Kernel: true, Rings: errors.New("EPERM")}, true, Note, "over /dev/fuse: EPERM", "kernel.io_uring_disabled"},
		"off, as a user":  {uring.State{Kernel: true}, false, Note, "unless the daemon runs as root", "as root"},
		"off, as root":    {uring.State{Kernel: true}, true, Good, "turns that on", "modprobe.d"},
		"on":              {uring.State{Kernel: true, Switch: true}, true, Good, "over io_uring", ""},
		"on, seen by any": {uring.State{Kernel: true, Switch: true}, false, Good, "over io_uring", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := transportOfNew(c.state, c.root)
			if f.Level != c.level || !strings.Contains(f.Text, c.says) || !strings.Contains(f.Mend, c.mend) || c.mend == "" && f.Mend != "" {
				t.Errorf("got %+v", f)
			}
		})
	}
}

// What the configuration asks for counts, and what the mounts that are there have got.
func TestDoctorKnowsTheConfiguredTransport(t *testing.T) {
	old, able := uring.State{}, uring.State{Kernel: true, Switch: true}
	mounts := []api.MountStatus{{Path: "/a", Transport: "uring"}, {Path: "/b", Transport: "dev"}}
	for name, c := range map[string]struct {
		state  uring.State
		root   bool
		want   fuse.Transport
		mounts []api.MountStatus
		level  Level
		text   string
		mend   string
	}{
		"uring-direct on an old kernel": {old, true, fuse.TransportURingDirect, nil, Bad,
			`nothing can be mounted, since fuse_transport in honeyant.toml is "uring-direct": this kernel has no FUSE over io_uring (Linux 6.14 with CONFIG_FUSE_IO_URING), which makes small files quicker`,
			`fuse_transport = "auto" takes /dev/fuse then`},
		"uring-direct": {able, true, fuse.TransportURingDirect, nil, Good, "file calls come over io_uring", ""},
		"uring-direct that is off, as a user": {uring.State{Kernel: true}, false, fuse.TransportURingDirect, nil, Note,
			`nothing can be mounted, since fuse_transport in honeyant.toml is "uring-direct", unless the daemon runs as root: FUSE over io_uring is off`,
			"run the daemon as root; it turns " + uring.Parameter + " on"},
		"mounted": {able, true, fuse.TransportURingDirect, mounts, Good, "file calls come over io_uring; /a is mounted over io_uring; /b is mounted over /dev/fuse", ""},
		"uring takes /dev/fuse": {old, true, fuse.TransportURing, nil, Good,
			`fuse_transport = "uring" means "auto": file calls come over /dev/fuse, so programs keep their open files when a daemon that runs as root restarts or crashes`, ""},
		"mounts outlive the daemon": {able, true, fuse.TransportAuto, nil, Good, "file calls come over /dev/fuse, so programs keep their open files when a daemon that runs as root restarts or crashes",
			`fuse_transport = "uring-direct" makes small files quicker, but programs lose their open files if the daemon crashes`},
		"they do without io_uring, too": {old, true, fuse.TransportDev, nil, Good, "file calls come over /dev/fuse, so programs keep their open files when a daemon that runs as root restarts or crashes", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if f := checkTransport(c.state, c.root, c.want, c.mounts); f != (Finding{Subject: "transport", Level: c.level, Text: c.text, Mend: c.mend}) {
				t.Errorf("got %+v", f)
			}
		})
	}
}

// A limit for requests, which is off as a rule, would end a mount with the first long wait for a
// lock.
func TestDoctorWarnsOfALimitForRequests(t *testing.T) {
	limits := map[string]string{}
	sysctl := func(name string) string { return limits[name] }
	good := Finding{Subject: "mounting", Level: Good, Text: "fine"}
	if f := checkRequests(good, sysctl); f != good {
		t.Errorf("an older kernel: %+v", f)
	}
	for text, want := range map[string]Level{"0": Good, "600": Note} {
		limits["fs/fuse/max_request_timeout"] = text
		if f := checkRequests(good, sysctl); f.Level != want || want == Note && !strings.Contains(f.Text, "600 s") {
			t.Errorf("%q: %+v", text, f)
		}
	}
}
