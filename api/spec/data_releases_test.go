package spec

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/registry"
)

func numbered(n int) Release {
	return Release{App: "shop", Number: n, Files: fmt.Sprintf("%064d", n)}
}

func noteBuilt(r *DataRecord, n, services int, lineage ...int) {
	use, pins := ImageUse{Number: n, Files: numbered(n).Files, Images: map[string]string{}}, map[string]PinnedImage{}
	sum := strings.Repeat("a", 64)
	for i := range services {
		name := fmt.Sprint("built for service", i)
		key := fmt.Sprintf("%s (%012d)", name, n)
		use.Images[name] = key
		pins[key] = PinnedImage{Sum: sum[:32], Tagged: sum[:32], Digest: "registry.example.org/some/name@sha256:" + sum, Archive: sum, Arch: "amd64"}
	}
	r.NoteUse(use, pins, lineage)
}

func TestTheLastReleasesKeepTheirImages(t *testing.T) {
	r := &DataRecord{Images: map[string]PinnedImage{}, Started: numbered(1)}
	for n := 1; n <= 15; n++ {
		noteBuilt(r, n, 1)
	}
	for n := 1; n <= 15; n++ {
		_, pinned := r.Images[r.UseOf(numbered(n))["built for service0"]]
		if want := n == 1 || n > 5; pinned != want {
			t.Errorf("release %d has its image: %v", n, pinned)
		}
	}
	sameFiles := numbered(7)
	sameFiles.Number = 16
	if got := r.UseOf(sameFiles)["built for service0"]; !strings.HasSuffix(got, "07)") || len(r.Images) != 11 {
		t.Errorf("a change of the environment runs %q, of %d images", got, len(r.Images))
	}
}

func TestFailedReleasesLoseTheirImagesFirst(t *testing.T) {
	r := &DataRecord{Images: map[string]PinnedImage{}}
	for n := 1; n <= 15; n++ {
		noteBuilt(r, n, 1, n, 3, 2, 1)
		r.Started = numbered(min(n, 3))
	}
	for n := 1; n <= 15; n++ {
		_, pinned := r.Images[r.UseOf(numbered(n))["built for service0"]]
		if want := n <= 3 || n > 8; pinned != want {
			t.Errorf("release %d has its image: %v", n, pinned)
		}
	}
}

func TestManyImagesFitTheRegistry(t *testing.T) {
	r := &DataRecord{Images: map[string]PinnedImage{}}
	for n := 1; n <= 12; n++ {
		noteBuilt(r, n, 12)
		r.Started = numbered(n)
	}
	text, err := json.Marshal(r)
	if err != nil || len(text) > registry.MaxValue*2/3 || r.UseOf(numbered(11)) == nil {
		t.Errorf("%d bytes for %d releases: %v", len(text), len(r.Uses), err)
	}
}
