package daemon

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
)

// A machine that has no program yet gets this node's by a path that nobody can guess, and only
// after somebody asked for that.
func TestProgramForMachinesThatJoin(t *testing.T) {
	n, dir := founded(t)
	stranger := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}}}}
	get := func(path string) (status int, sum string) {
		answer, err := stranger.Get("https://" + n.cfg.Listen + path)
		if err != nil {
			return 0, ""
		}
		defer answer.Body.Close()
		h := sha256.New()
		if _, err := io.Copy(h, answer.Body); err != nil {
			t.Error(err)
		}
		return answer.StatusCode, hex.EncodeToString(h.Sum(nil))
	}
	if status, _ := get("/"); status != 0 {
		t.Errorf("the port speaks HTTP though nobody asked for it: %d", status)
	}
	var offer, again api.ProgramOffer
	client := api.NewClient(dir)
	for _, to := range []*api.ProgramOffer{&offer, &again} {
		if err := client.Call(t.Context(), "program", api.ProgramRequest{Seconds: 60}, to); err != nil {
			t.Fatal(err)
		}
	}
	self, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	want := sha256.Sum256(self)
	if offer != again || offer.Address != n.cfg.Listen || offer.SHA256 != hex.EncodeToString(want[:]) || len(offer.Path) < 25 {
		t.Errorf("offered %+v, then %+v", offer, again)
	}
	if status, sum := get(offer.Path); status != http.StatusOK || sum != offer.SHA256 {
		t.Errorf("status %d, checksum %s, want %s", status, sum, offer.SHA256)
	}
	for _, path := range []string{"/", "/etc/passwd", offer.Path + "/..", offer.Path[:20]} {
		if status, _ := get(path); status != http.StatusNotFound {
			t.Errorf("%s: status %d", path, status)
		}
	}
}

// Behind address translation a machine does not know its own address, but the colony sees it.
func TestJoinWithTheAddressThatIsSeen(t *testing.T) {
	n, _ := founded(t)
	if err := n.waitLeading(t.Context()); err != nil {
		t.Fatal(err)
	}
	join, err := n.commands.CreateToken(t.Context(), api.TokenRequest{})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	reply, err := Join(t.Context(), NodeOptions{Dir: dir, Name: "far", Advertise: SeenAddress, Capacity: 64 << 20}, join)
	if err != nil {
		t.Fatal(err)
	}
	const want = "127.0.0.1:" + config.DefaultPort
	id, _ := honeyant.ParseNodeID(reply.Node)
	if one, _, err := n.commands.Find("far"); err != nil || one.ID != id || one.Address != want {
		t.Errorf("the colony knows %+v, %v", one, err)
	}
	c, err := config.Load(dir)
	if err != nil || c.Address() != want || c.Name != "far" || c.Stores[0].Capacity != 64<<20 {
		t.Errorf("its configuration says %+v, %v", c, err)
	}
	if _, err := Init(t.Context(), NodeOptions{Dir: t.TempDir(), Advertise: SeenAddress}); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("the first machine is seen by nobody: %v", err)
	}
}
