package csi

import (
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/emptypb"
)

func TestTheKubeletsRegistration(t *testing.T) {
	dir := t.TempDir()
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: dir + "/s"}) // as a killed driver leaves it
	must(t, err)
	stale.SetUnlinkOnClose(false)
	stale.Close()
	log, err := os.Create(dir + "/log")
	must(t, err)
	defer log.Close()
	d := New("n", dir, nil)
	conn := serve(t, d, dir+"/s", log)
	call := func(method, request string) string {
		var in, out emptypb.Empty
		in.ProtoReflect().SetUnknown([]byte(request))
		must(t, conn.Invoke(t.Context(), "/pluginregistration.Registration/"+method, &in, &out))
		return string(out.ProtoReflect().GetUnknown())
	}
	info := call("GetInfo", "")
	for _, field := range []string{"\x0a\x09CSIPlugin", "\x12\x08honeyant", "\x22\x051.0.0"} {
		if !strings.Contains(info, field) {
			t.Errorf("%q lacks %q", info, field)
		}
	}
	call("NotifyRegistrationStatus", "\x08\x01")
	call("NotifyRegistrationStatus", "\x12\x03old")
	if said, _ := os.ReadFile(log.Name()); !strings.Contains(string(said), "has registered") || !strings.Contains(string(said), "error=old") {
		t.Errorf("log: %s", said)
	}

	for path, want := range map[string]string{dir + "/s": "another program answers", log.Name(): "already in use"} {
		if err := d.Serve(t.Context(), path, slog.Default()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("a second driver at %s: %v", path, err)
		}
	}
}
