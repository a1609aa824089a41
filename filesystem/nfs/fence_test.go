package nfs

import (
	"testing"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
)

// A call that waits for the node's next session must not go on as if its client still had locks.
func TestCallInFlightEndsWithTheLocks(t *testing.T) {
	lookup := &v4.NfsArgop4_OP_LOOKUP{Oplookup: v4.Lookup4args{Objname: "journal"}}
	for name, call := range map[string]struct {
		ops  []op
		want status
	}{
		"remove": {[]op{removeOp("journal")}, errIO}, // as each change of a name that gets no answer
		"write":  {[]op{lookup, writeOp(anonymousID, v4.FILE_SYNC4, []byte("old"))}, errDelay},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *rig, _ *testClient) {
				v, s := r.colony.OpenLeased(r, nil)
				r.start(Options{Node: 2, Volume: v})
				a := r.mount("b")
				a.createLocked()
				r.put("journal", "new", 0o644)
				die := func(_ meta.Op, do func()) {
					s.Around.Store(nil)
					r.crash()
					time.AfterFunc(time.Second, func() { r.ok(v.Reset(r.Context(), r.colony.NewLeased(r, nil))) })
					do()
				}
				s.Around.Store(&die)
				a.at("", call.want, call.ops...)
				a.do(errBadSession)
				time.Sleep(time.Minute)
				is(r, "the journal", string(vfstest.ReadFile(r.T, r.fs, "journal")), "new")
			})
		})
	}
}
