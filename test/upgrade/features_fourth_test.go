package upgrade_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
)

// longPath has 1,009 bytes, the most that 0.4.0 can put into the index of its trash.
var longPath = "/long" + strings.Repeat("/"+strings.Repeat("\xfc", 250), 4)

// useFourthLevel stores what format level 4 brought.
func useFourthLevel(m featured) {
	c := m.Colony
	m.write(longPath, contentOf("long", 30_000))
	c.Must(os.RemoveAll(m.at("long")))

	m.write("unfit/file", []byte("has too many attributes for the trash"))
	for n := range 129 {
		c.Must(unix.Setxattr(m.at("unfit/file"), fmt.Sprint("user.", n), nil, 0))
	}
	c.Must(os.Remove(m.at("unfit/file")))
	c.Until(patience, "the loss to be on record", func() bool { return strings.Contains(m.OK("losses").Out, "/unfit") })

	m.write("distant/heir/file", contentOf("heir", 30_000))
	m.OK("policy", "set", m.at("distant/heir"), "copies=1")
	backUp(m)
	awaitFarCopy(m)
	m.OK("backup", "verify")
}

func checkFourthLevel(t *testing.T, m featured) {
	m.OK("restore", m.at("long"))
	if got, err := os.ReadFile(m.at(longPath)); err != nil || !bytes.Equal(got, contentOf("long", 30_000)) {
		t.Errorf("a long path from the trash: %d bytes, %v", len(got), err)
	}
	if out := m.OK("losses").Out; !strings.Contains(out, "/unfit") {
		t.Errorf("losses: %s", out)
	}
	var s api.Status
	m.JSON(&s, "status")
	if s.Drill == nil {
		t.Error("the drill is forgotten")
	}
	for _, far := range []string{"far=far", "far=off"} {
		m.OK("policy", "set", m.at("distant"), far)
		if out := m.OK("policy", "get", m.at("distant/heir")).Out; strings.Contains(out, "far=far") != (far == "far=far") {
			t.Errorf("below %s, the policy is: %s", far, out)
		}
	}
}
