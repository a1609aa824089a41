package daemon

import (
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/meta/record"
)

func TestDivergedMetadataMovesBeforeItIsOpened(t *testing.T) {
	h, opened := newHome(t), 0
	touch(t, h.dir.Raft()+"/log", h.dir.Meta()+"/state")
	if err := os.WriteFile(h.marker(damagedFile), []byte(markDiverged), 0o600); err != nil {
		t.Fatal(err)
	}
	fault := error(honeyant.NoSpace)
	rp := &repairer{path: h.path, dir: h.dir, log: discard, damage: newDamage(), home: h, openCopy: func(*honeyant.Map) error {
		if opened++; exists(h.dir.Raft()) || !exists(h.dir.Meta()+".diverged-*/state") {
			t.Error("it is still in place")
		}
		return fault
	}}
	if err := rp.open(); !errors.Is(err, fault) || opened != 1 || !exists(h.marker(damagedFile)) {
		t.Errorf("an error that is no damage: %v after %d attempts", err, opened)
	}
	fault = nil
	if err := rp.open(); err != nil || exists(h.marker(damagedFile)) {
		t.Errorf("the marker stays: %v", err)
	}
	if held, _ := lossbook.Open(lossbook.Options{FS: h.fs, Dir: h.path}).Held(); len(held) != 1 || held[0].Kind != record.LossRollback {
		t.Errorf("on record: %+v", held)
	}
}
