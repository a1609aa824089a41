package daemon

import (
	"testing"
)

func TestSupersededMetadataIsKeptAside(t *testing.T) {
	h := newHome(t)
	touch(t, h.dir.Raft()+"/log", h.dir.Meta()+"/state", h.marker(promotedFile))
	if err := h.setAside(); err != nil || !exists(h.dir.Meta()) || !exists(h.marker(promotedFile)) {
		t.Fatalf("something moved without the marker: %v", err)
	}
	touch(t, h.marker(supersededFile))
	if err := h.setAside(); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{
		h.dir.Raft(): false, h.dir.Meta(): false, h.marker(promotedFile): false, h.marker(supersededFile): false,
		h.dir.Raft() + ".superseded-*/log": true, h.dir.Meta() + ".superseded-*/state": true,
	} {
		if exists(path) != want {
			t.Errorf("%s exists: %v", path, !want)
		}
	}
}
