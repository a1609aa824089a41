package doctor

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/honeyant/honeyant/internal/host/packages"
)

func TestThePackageForThumbnailsIsNamed(t *testing.T) {
	var unknown packages.Distribution // it gets the lines of all
	onlyFFmpeg := func(program string) bool { return program == "ffmpeg" }
	if f := thumbnailFinding(unknown, onlyFFmpeg, true, fstest.MapFS{}); f.Level != Note || !strings.Contains(f.Mend, " libvips-tools") || strings.Contains(f.Text, "videos") {
		t.Errorf("%+v", f)
	}
	if f := thumbnailFinding(unknown, onlyFFmpeg, false, fstest.MapFS{}); !strings.Contains(f.Mend, "landlock") {
		t.Errorf("%+v", f)
	}
	if all := checkThumbnails(t.TempDir(), unknown); len(all) > 0 {
		t.Errorf("without sites: %+v", all)
	}
}

func TestAMissingDecoderForHEICIsNamed(t *testing.T) {
	system := fstest.MapFS{}
	for _, added := range []string{"README", "libheif-aomdec.so", "libheif-libde265.so"} {
		system["usr/lib/aarch64-linux-gnu/libheif/plugins/"+added] = &fstest.MapFile{}
		f := thumbnailFinding(packages.Distribution{}, func(string) bool { return true }, true, system)
		if strings.Contains(f.Mend, "libheif-plugin-libde265") != (added == "libheif-aomdec.so") {
			t.Errorf("with %s: %+v", added, f)
		}
	}
}
