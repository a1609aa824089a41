package served_test

import (
	"testing"

	"github.com/honeyant/honeyant/drive/served"
)

func TestTheColonysTrashIsNotServed(t *testing.T) {
	if !served.Own(".trash/2026-12-25T05Z.honeyant-abcdefghijkl/secret") || served.Own(".trash/note.md") {
		t.Error("only the colony's trash is the gateway's to hide")
	}
}
