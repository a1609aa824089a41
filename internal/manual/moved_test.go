package manual

import (
	"testing"
	"testing/fstest"
)

func TestFormerNamesLeadToTheirText(t *testing.T) {
	files := fstest.MapFS{
		"guides/pots.md": {Data: []byte("# Pots\n\n## Lids\n\n## Wax\n")},
		movedFile:        {Data: []byte("# a comment\n\nreference/lid-details.md guides/pots.md#lids\n")},
	}
	m, err := ReadBook("bee", files, "", func(string) bool { return false })
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"lid-details": "Lids", "reference/lid-details.md": "Lids", "lid-details#wax": "Wax", "lid-details#gone": "Lids",
		"pots#gone": "Pots", "jars": "", "jars#wax": "",
	} {
		if p, _ := m.Follow(name); p.Title != want {
			t.Errorf("%s shows %q, want %q", name, p.Title, want)
		}
	}
	files[movedFile].Data = []byte("reference/lid-details.md guides/jars.md\n")
	if _, err := ReadBook("bee", files, "", func(string) bool { return false }); err == nil {
		t.Error("a line that leads nowhere was accepted")
	}
}
