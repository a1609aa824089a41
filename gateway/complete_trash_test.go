package gateway

import (
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/gateway/served"
)

func TestTheColonysTrashIsNotServed(t *testing.T) {
	const hour = "2026-12-25T05Z.honeyant-abcdefghijkl"
	if !served.Own(".trash/"+hour+"/secret") || served.Own(".trash/note.md") {
		t.Error("only the colony's trash is the gateway's to hide")
	}
	server := map[string]any{"handler": "file_server", "browse": map[string]any{}, "hide": []any{".git"}}
	for range 2 {
		completeFiles(map[string]any{"handle": []any{server}})
	}
	hide := server["hide"].([]any)
	if hidden, _ := filepath.Match(hide[len(hide)-1].(string), hour); !hidden || len(hide) != 2 {
		t.Errorf("a file server with listings hides %q", hide)
	}
}
