// CI runs this short pass, so that no change breaks the pages unseen: Otto is invited on his phone,
// uploads, looks at an album and shares it. It judges states, never times.

package drive

import (
	"fmt"
	"os"
	"testing"

	"github.com/honeyant/honeyant/test/browser"
)

func TestAFamilysFirstDay(t *testing.T) {
	d := browser.Device{Program: browser.Chromium, Screen: browser.Phone, Language: "en"}
	s := &story{rig: newRig(t)}
	s.otto = person{s.browse(d), t, d}
	s.stranger = s.otto.another()
	s.arrival()
	s.firstUploads()
	link := s.album()
	s.refusedMoves()
	s.unfinishedUpload()
	s.replacedPicture()
	s.lastingLinks(link)
	s.endedLinks()
}

func (s *story) arrival() {
	otto := s.otto
	s.keeper.OK("user", "folder", "everybody", s.files+"/family")
	s.keeper.OK("user", "folder", "everybody", s.files+"/{user}")
	s.keeper.OK("user", "add", "otto", "--no-password")
	s.Must(os.MkdirAll(s.files+"/otto", 0o700))
	s.keeper.OK("quota", "set", s.files+"/otto", "100MB")
	otto.Go(s.find(`(https://\S+)`, s.keeper.OK("user", "invite", "otto").Out))
	otto.fill("#password", firstPassword)
	otto.fill("#again", firstPassword)
	otto.Press("Enter")
	otto.Await(`location.pathname === "/otto/" && place.room > 90e6 && place.room < 110e6 && $("upload").checkVisibility()`)
	otto.Await(`$("space").innerText.endsWith("MB free") && $("tools").getBoundingClientRect().bottom < innerHeight / 5`)
	otto.looks("arrival")
	otto.Click(named("#path a", "Files"))
	otto.Await(`shown.length === 2 && $("upload").hidden && $("folder").hidden`)
	otto.looks("top")
	otto.Click(named("#rows a", "otto"))
	otto.Await(`place.writable`)
}

func (s *story) firstUploads() {
	otto := s.otto
	otto.pick("note.txt", "first")
	otto.isTold("count", 1)
	otto.pick("note.txt", "second")
	otto.isTold("exists", "note.txt")
	otto.looks("keep-both")
	otto.Press("Enter")
	otto.isTold("count", 2)
	s.holds("otto/note.txt", "first")
	s.holds("otto/note (2).txt", "second")
	otto.Click(first("#menu"))
	otto.looks("menu")
}

// swipe moves a finger across the screen, to the left. Only Chromium can.
func (p person) swipe() {
	for i, kind := range []string{"touchStart", "touchMove", "touchMove"} {
		p.Call("Input.dispatchTouchEvent", browser.Params{"type": kind, "touchPoints": []browser.Params{{"x": 280 - 90*i, "y": 350}}})
	}
	p.Call("Input.dispatchTouchEvent", browser.Params{"type": "touchEnd", "touchPoints": []any{}})
}

func (s *story) album() (link string) {
	s.addPhotos("otto/Summer", 4)
	for _, name := range []string{"photo.heic", "video.mp4"} {
		sample, err := os.ReadFile("../../drive/thumbnails/testdata/" + name)
		s.Must(err)
		s.write("otto/Summer/"+name, sample)
	}
	s.Must(os.Truncate(s.files+"/otto/Summer/IMG_2042.jpg", 3e6)) // as large as a phone's
	link = s.share("Summer")
	s.otto.open("/otto/Summer/")
	s.stranger.Go(link)
	for page, p := range map[string]person{"album": s.otto, "link-album": s.stranger} {
		p.AwaitWithin(stepLimit, `document.querySelectorAll(".thumbnail.ready").length === 6`)
		p.looks(page)
		p.Click(named("#rows a", "IMG_2041.jpg"))
		p.Await(`$("view").firstChild?.naturalWidth === 640`)
		p.swipe()
		p.Await(`$("view").firstChild.src.includes("IMG_2042.jpg?drive=preview") && $("view").firstChild.naturalWidth === 640`)
		p.looks(page + "-swiped")
	}
	return link
}

// lastingLinks takes links through an editor's save, a move and an extension.
func (s *story) lastingLinks(album string) {
	otto, note := s.otto, s.files+"/otto/note.txt"
	link := s.share("note.txt")
	s.Must(os.Rename(note, note+"~"))
	s.write("otto/note.txt", []byte("edited"))
	s.everyGateway("404", "", link)
	otto.open("/otto/")
	otto.choose("#myLinks")
	otto.isTold("link-replaced", "")
	otto.looks("link-replaced")
	otto.Click(first(".links .follow"))
	otto.isTold("linkGoesByName", "")
	s.everyGateway("200", "edited", link)
	otto.Click(first(".links .extend"))
	otto.Await(fmt.Sprintf(`(await (await fetch(%q)).json()).expires > Date.now() + 36 * 86400e3`, link+"?drive=link"))

	add := func(args ...string) string {
		return s.find(`(https://\S+)`, s.keeper.OK(append([]string{"share", "add"}, args...)...).Out)
	}
	photo, inbox := add(s.files+"/otto/Summer/IMG_2041.jpg"), add(s.files+"/otto/Summer", "--collect", "--files", "2")
	s.Must(os.Rename(s.files+"/otto/Summer", s.files+"/otto/Holiday"))
	s.everyGateway("200", "IMG_2041.jpg", album)
	s.everyGateway("200", "", photo)
	s.everyGateway("201", "", "-X", "PUT", "-d", "sent", inbox+"guest.txt")
	s.holds("otto/Holiday/guest.txt", "sent")
	s.keeper.OK("share", "extend", inbox, "--for", "90d")
	s.everyGateway("200", `"files":0`, inbox+"?drive=link")

	s.Must(os.RemoveAll(s.files + "/otto/Holiday"))
	s.write("otto/Summer/IMG_2041.jpg", nil)
	s.everyGateway("404", "", album)
	s.everyGateway("404", "", photo)
	s.keeper.OK("user", "links", "otto", "off")
	s.everyGateway("404", "", link)
	otto.open("/otto/")
	otto.Click(named("#rows input", "note.txt"))
	otto.Await(`$("share").hidden && !$("download").hidden`)
}
