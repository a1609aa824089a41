package handlers

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
)

// Commands take an ID or a name; what could mean two nodes means none, since the command may be a
// removal.
func TestWhichNode(t *testing.T) {
	nodes := []honeyant.Node{
		{ID: 1, Name: "web"}, {ID: 2, Name: "n3"}, {ID: 3, Name: "db"},
		{ID: 4, Name: "old", State: honeyant.NodeRemoved}, {ID: 5, Name: "n4"}, {ID: 6, Name: "twin"}, {ID: 7, Name: "twin"}, {ID: 8, Name: "8"}, {ID: 9, Name: "7"},
	}
	for text, want := range map[string]honeyant.NodeID{
		"web": 1, "n1": 1, "1": 1, "n2": 2, "db": 3, "3": 3, "4": 4, "n8": 8, "8": 8, "7": 7,
		"n4": 5, // the removed one's ID is free as a name
	} {
		if one, err := FindNode(nodes, text); err != nil || one.ID != want {
			t.Errorf("%s: %v, %v; want %v", text, one.ID, err, want)
		}
	}
	for text, kind := range map[string]honeyant.Kind{"n3": honeyant.Conflict, "twin": honeyant.Conflict, "old": honeyant.NotExist, "n10": honeyant.NotExist, "": honeyant.NotExist} {
		if one, err := FindNode(nodes, text); !errors.Is(err, kind) {
			t.Errorf("%q: %v, %v; want %v", text, one.ID, err, kind)
		}
	}
}
