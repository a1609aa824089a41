// This file checks for the programs that make thumbnails of a phone's files. A missing one is only
// a note, since the drive works without it.

package doctor

import (
	"io/fs"
	"os"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/packages"
	"github.com/honeyant/honeyant/internal/host/sandbox"
)

// checkThumbnails is for machines that may serve the colony's drives.
func checkThumbnails(dir string, d packages.Distribution) []Finding {
	allowed, _ := spec.LoadAllowedRoles(dir) // what cannot be read allows nothing
	if !allowed.Sites {
		return nil
	}
	return []Finding{thumbnailFinding(d, packages.IsInstalled, sandbox.Possible(), os.DirFS("/"))}
}

// lacksHEIC is for Debian and Ubuntu, whose newer libheif has each decoder in a package of its own.
func lacksHEIC(system fs.FS) bool {
	has := func(plugin string) bool {
		found, _ := fs.Glob(system, "usr/lib/*-linux-*/libheif/plugins/libheif-"+plugin+".so") // the pattern is valid
		return len(found) > 0
	}
	return has("*") && !has("libde265") && !has("ffmpegdec")
}

func thumbnailFinding(d packages.Distribution, installed func(program string) bool, confined bool, system fs.FS) Finding {
	var programs, kinds []string
	for _, tool := range [][2]string{{"vipsthumbnail", "HEIC and AVIF photos"}, {"ffmpeg", "videos"}} {
		if !installed(tool[0]) {
			programs = append(programs, tool[0])
			kinds = append(kinds, tool[1])
		}
	}
	f := Finding{Subject: "pictures", Level: Note}
	switch {
	case !confined:
		f.Text = "a drive makes no thumbnails of HEIC, AVIF and videos here, since the kernel cannot confine their decoders"
		f.Mend = "use Linux 5.13 or newer, with landlock in its lsm= list"
	case len(programs) > 0:
		f.Text = "a drive makes no thumbnails of " + strings.Join(kinds, " or of ") + " here"
		f.Mend = d.Line(programs...)
	case lacksHEIC(system):
		f.Text = "a drive makes no thumbnails of HEIC photos here, since libheif lacks their decoder"
		f.Mend = "apt-get update && apt-get install -y libheif-plugin-libde265"
	default:
		f.Level, f.Text = Good, "vipsthumbnail and ffmpeg are there for a drive's thumbnails"
	}
	return f
}
