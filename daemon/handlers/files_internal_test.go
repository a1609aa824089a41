package handlers

import (
	"crypto/sha256"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

func TestPiecesMakeAFile(t *testing.T) {
	withRig(t, func(r *rig) {
		fc := &fileCommands{mounts: r.mounts}
		r.put("a/b/file", []byte("an older and longer text"))
		r.put("a/b/file", []byte("one"))
		r.ok(fc.putFile(r.ctx, api.PutRequest{Path: "/a/b/file", Offset: 3, Data: []byte("two")}))
		got, err := fc.sumFile(r.ctx, api.SumRequest{Path: "a/b/file"})
		if want := sha256.Sum256([]byte("onetwo")); err != nil || got.Bytes != 6 || !slices.Equal(got.SHA256, want[:]) {
			r.t.Errorf("got %+v, %v", got, err)
		}
		_, err = fc.putFile(r.ctx, api.PutRequest{Path: "/"})
		wantError(r.t, err, honeyant.Invalid, "no file name")
	})
}
