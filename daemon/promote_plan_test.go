package daemon_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon"
)

func TestOnlyAMirrorIsSaidToHaveEverything(t *testing.T) {
	voter := honeyant.Node{Role: honeyant.RoleVoter}
	mirror := daemon.Promotion{Role: honeyant.RoleLearner, Others: []honeyant.Node{voter}, MirrorKnown: true, InSync: true}
	third := daemon.Promotion{Role: honeyant.RoleVoter, Others: []honeyant.Node{voter, voter}, MirrorKnown: true, InSync: true}
	const claim = "had all acknowledged metadata"
	if !strings.Contains(mirror.Plan(), claim) || strings.Contains(third.Plan(), claim) {
		t.Errorf("a mirror is told:\n%s\nand one of three voters:\n%s", mirror.Plan(), third.Plan())
	}
}
