package metatest_test

import (
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// Below level 4 every leader must come to the same mode, whichever program it runs.
func TestRootKeepsSetIDFromLevel4(t *testing.T) {
	b := metatest.NewBare(t, nil)
	source, f := mk(t, b, honeyant.RootIno, "source", honeyant.ModeFile|0o644), mk(t, b, honeyant.RootIno, "f", honeyant.ModeFile|0o644)
	do(t, b, size(source, 10))
	for _, k := range []struct {
		level wire.Level
		mode  uint32
	}{{3, 0o755}, {4, 0o6755}} {
		b.Env.Level = k.level
		for _, op := range []meta.Op{
			&meta.Allocate{Volume: 1, Ino: f, Length: 10, KeepSetID: true},
			&meta.Punch{Volume: 1, Ino: f, Length: 10, KeepSetID: true},
			&meta.Clone{Volume: 1, Src: source, Dst: f, Length: 10, KeepSetID: true},
		} {
			do(t, b, &meta.SetAttr{Volume: 1, Ino: f, Valid: meta.SetMode, Mode: 0o6755})
			do(t, b, &meta.SetXattr{Volume: 1, Ino: f, Name: record.XattrCaps, Value: []byte("x")})
			if _, err := b.Do(op); err != nil {
				t.Fatal(err)
			}
			if got := do(t, b, &meta.GetAttr{Volume: 1, Ino: f}).Attr.Mode & 0o7777; got != k.mode {
				t.Errorf("level %d: %v leaves the mode %o, want %o", k.level, op.Code(), got, k.mode)
			}
			refused(t, b, &meta.GetXattr{Volume: 1, Ino: f, Name: record.XattrCaps}, honeyant.NoAttr)
		}
	}
}
