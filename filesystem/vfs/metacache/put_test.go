package metacache

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	keys "github.com/honeyant/honeyant/meta/record"
)

// The leader may refuse the bytes between the caller's own check and the rename.
func TestAPutIsCheckedForLossesWhenItIsRenamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, name, refused := newMachine(t), keys.PutPrefix+"1", errors.New("refused")
		ino := m.create(name)
		rename := &meta.Rename{Volume: honeyant.MainVolume, OldParent: root, OldName: name, NewParent: root, NewName: "key"}
		if _, err := m.Do(Putting(t.Context(), func() error { return refused }), m.s, rename); !errors.Is(err, refused) {
			t.Fatalf("the rename returns %v", err)
		}
		if still, _ := m.heldInodes.child(root, name); still != ino {
			t.Error("the file has lost its scratch name")
		}
	})
}
