// A machine that loses power closes no connection, and each browser notices that in its own way.
// An upload must still end by itself, with the right bytes, and not begin again.

package drive

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/browser"
)

const piece = 16 << 20 // as in upload.js

// uploadOutlivesItsGateway has the page upload a file into a folder. In the second piece, the
// machine that receives it loses power. That machine is back when this returns.
func (r *rig) uploadOutlivesItsGateway(p person, folder string) {
	r.t.Helper()
	film := make([]byte, 2*piece+12345)
	rand.NewChaCha8([32]byte{}).Read(film)
	r.Await(r.keeper, localcluster.IsWhole, 3)
	r.home.Throttle(40) // so that a piece takes seconds
	p.Eval(`performance.clearResourceTimings()`)
	p.pick("film.bin", string(film))
	p.Await(`$("progress").value > 0.55`)
	dead := r.receiver()
	dead.Cut(true)
	dead.Kill()
	began := time.Now()
	r.home.Throttle(1000)
	if _, err := os.Stat(filepath.Join(r.files, folder, "film.bin")); err == nil {
		r.t.Fatal("the file has its name before the upload has ended")
	}
	p.looks("upload")
	// Chromium takes the next address by itself. Firefox keeps trying a first one that is silent,
	// so it needs what `honeyant site dns` does.
	if p.device.Program == browser.Firefox {
		r.publish(slices.DeleteFunc(slices.Clone(r.gateways), func(m *localcluster.Machine) bool { return m == dead })...)
	}

	p.AwaitWithin(stepLimit, `$("transfer").hidden`)
	r.t.Logf("the upload has ended %.0f s after the loss of %s", time.Since(began).Seconds(), dead.Name)
	p.isTold("uploaded", 1)
	r.holds(folder+"/film.bin", string(film))
	// One request asks where the upload stands, and one has the first piece.
	const fromTheStart = `performance.getEntriesByType("resource").filter((e) => /offset=0\b/.test(e.name)).length`
	if n := p.Eval(fromTheStart); n != 2.0 {
		r.t.Errorf("%v requests have begun at the file's start", n)
	}
	if left, _ := filepath.Glob(filepath.Join(r.files, folder, access.TempPrefix+"*")); len(left) > 0 {
		r.t.Errorf("the upload has left %q", left)
	}

	dead.Cut(false)
	dead.Start()
	dead.AwaitMount()
	r.startGateway(dead)
	r.awaitGateways()
	r.publish(r.gateways...)
}

// receiver returns the gateway to which the browser has sent megabytes on one connection.
func (r *rig) receiver() *localcluster.Machine {
	r.t.Helper()
	i := slices.IndexFunc(r.gateways, func(m *localcluster.Machine) bool {
		out, err := r.home.Command(r.t.Context(), "ss", "-Htin", "dst", address(m)).Output()
		r.Must(err)
		return regexp.MustCompile(`bytes_acked:\d{7}`).Match(out)
	})
	if i < 0 {
		r.t.Fatal("no gateway receives the upload")
	}
	return r.gateways[i]
}
