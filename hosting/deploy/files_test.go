package deploy

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/feature"
)

func TestManyFilesArePackedOnlyWhenAllMachinesCanReadThem(t *testing.T) {
	var lib strings.Builder
	for i := range 300 {
		fmt.Fprintf(&lib, " lib/%d=text%[1]d", i)
	}
	for level, packs := range map[uint32]int{previousLevel: 0, feature.ReleasePacks: 1} {
		play(t, func(r *rig) {
			r.Level = level
			r.deploy("public/index.php=1"+lib.String(), php)
			if found, _ := filepath.Glob(filepath.Join(r.Mount, spec.StoreDir("shop"), manifest.PacksDir, "*")); len(found) != packs {
				t.Errorf("level %d has the packs %q", level, found)
			}
			r.deploy("public/index.php=2 moved=text7"+lib.String(), again)
			r.runs(2, "public/index.php=2 moved=text7 lib/8=text8")
			if len(r.sent) != 1 {
				t.Errorf("it has sent %q", r.sent)
			}
			r.goesBack(RollbackTarget{})
			r.runs(3, "public/index.php=1 moved=")
		})
	}
}
