package upgrade_test

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/retention"
)

// useThirdLevel stores what format level 3 brought.
func useThirdLevel(m featured) {
	c := m.Colony
	m.OK("store", "add", "s3://test/far", "--name", "far", "--endpoint=http://"+bucketAddress)
	m.write("distant/file", contentOf("distant", 30_000))
	m.OK("policy", "set", m.at("distant"), "far=far", "names=sync")
	m.write("near/both", contentOf("both", 30_000))
	c.Must(os.Link(m.at("near/both"), m.at("distant/both")))

	m.write("owned/database", nil)
	m.OK("owner", "take", m.at("owned"), "--holder", "keeper")
	f, err := os.OpenFile(m.at("owned/database"), os.O_RDWR, 0)
	c.Must(err)
	for n := range int64(50) { // enough for a sync log
		_, err := f.WriteAt(contentOf("page", 4096+int(n)), n*7%20*4096)
		c.Must(errors.Join(err, f.Sync()))
	}
	c.Must(f.Close())
	awaitFarCopy(m)
}

func awaitFarCopy(m featured) {
	m.Colony.Until(patience, "the far copy to be current", func() bool {
		var s api.Status
		m.JSON(&s, "status")
		return len(s.Far) == 1 && s.Far[0].LagSeconds != nil && *s.Far[0].LagSeconds == 0 && !s.Far[0].Partial
	})
}

func checkThirdLevel(t *testing.T, m featured) {
	if out := m.OK("owner", "ls").Out; !strings.Contains(out, "keeper") {
		t.Errorf("owners: %s", out)
	}
	if out := m.OK("policy", "get", m.at("distant")).Out; !strings.Contains(out, "far=far") || !strings.Contains(out, "names=sync") {
		t.Errorf("the policy: %s", out)
	}
	m.write("distant/new", contentOf("new", 30_000))
	backUp(m)
	awaitFarCopy(m)
	m.OK("fsck")
	checkPast(t, m)
}

// checkPast gets a file back that an older release has copied far, after it was overwritten.
func checkPast(t *testing.T, m featured) {
	var past retention.Status
	m.JSON(&past, "backup", "keep")
	if past.Days != retention.Default || len(past.Points) == 0 {
		t.Fatalf("the past after an upgrade: %+v", past)
	}
	m.write("distant/last", []byte("good"))
	_, at, _ := strings.Cut(m.OK("backup", "now").Out, "--at ")
	m.write("distant/last", []byte("bad"))
	m.write("distant/file", contentOf("overwritten", 30_000))
	m.OK("backup", "extract", m.at("distant"), "--place", "far", "--at", strings.TrimSpace(at), "--to", m.at("earlier"))
	if got, err := os.ReadFile(m.at("earlier/last")); string(got) != "good" {
		t.Errorf("the last write before backup now: %q, %v", got, err)
	}
	if got, err := os.ReadFile(m.at("earlier/file")); err != nil || !bytes.Equal(got, contentOf("distant", 30_000)) {
		t.Errorf("a file from the past: %d bytes, %v", len(got), err)
	}
}
