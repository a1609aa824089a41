package access_test

import (
	"testing"

	"github.com/honeyant/honeyant/drive/access"
)

func TestTheColonysTrashIsNotServed(t *testing.T) {
	if !access.Own(".trash/2026-12-25T05Z.honeyant-abcdefghijkl/secret") || access.Own(".trash/note.md") {
		t.Error("only the colony's trash is the gateway's to hide")
	}
}
