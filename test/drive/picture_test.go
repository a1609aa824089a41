// A picture that is taken by hand shows an old page before long. make suite NAME=picture takes the
// manual's from the real drive.

package drive

import (
	"os"
	"testing"

	"github.com/honeyant/honeyant/test/browser"
)

func TestPictureInABrowser(t *testing.T) {
	r := newRig(t)
	r.addPhotos("Photos/Summer", 12)
	d := browser.Device{Program: browser.Chromium, Screen: browser.Screen{Width: 1000, Height: 590}, Language: "en"}
	anna := person{r.browse(d), t, d}
	anna.logIn("anna", r.password)
	anna.open("/Photos/Summer/")
	anna.Click(named("#rows input", "IMG_2042.jpg"))
	anna.Eval(`scrollTo(0, 0)`)
	anna.seesThumbnails()
	anna.looks("picture")
	if os.Getenv("HONEYANT_DOCS") == "write" {
		r.Must(os.WriteFile("../../doc/drive.png", anna.Screenshot(), 0o644))
	}
}
