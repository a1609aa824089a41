package release

import (
	"errors"
	"io/fs"
	"maps"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

func TestARememberedManifestIsTheCallersOwn(t *testing.T) {
	r := newRig(t)
	r.Store.Decoded = &Decoded{}
	for _, mark := range []string{"a", "b", "a", "c", "b", "b"} {
		want := r.list(files{"dir/page": mark})
		want.Ignored = []string{"dir"}
		got, err := r.Store.Manifest(r.keep(want))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v: %v", got, want, err)
		}
		got.Entries[0].Path, got.Ignored[0], got.Base = "other", "other", "other"
	}
	sum := r.keep(r.list(files{"dir/page": "b"}))
	_, err := r.Store.Manifest(sum)
	r.ok(errors.Join(err, r.Store.Remove(sum)))
	if _, err := r.Store.Manifest(sum); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a deleted manifest gives %v", err)
	}
}

func TestAForgottenManifestIsDecodedAgain(t *testing.T) {
	r := newRig(t)
	r.Store.Decoded.Forget() // it is nil
	r.Store.Decoded = &Decoded{}
	want := r.list(files{"page": "1"})
	sum := r.keep(want)
	for range 2 {
		if got, err := r.Store.Manifest(sum); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v: %v", got, want, err)
		}
		if r.Store.Decoded.Forget(); r.Store.Decoded.last != [2]decodedText{} {
			t.Error("it still holds a manifest")
		}
	}
}

func TestTheSumsOfAManifestAreThoseOfItsFiles(t *testing.T) {
	r := newRig(t)
	odd := `,"sum":"` + strings.Repeat("0", 64) + `"`
	r.write(files{"conf": "mine"})
	m := r.list(files{"dir/a": "1", "empty": "", odd: "2", `ends\`: "3", "link": "->" + odd})
	r.replace(m, "", "conf")
	want := map[string]bool{m.Replaces[0].Sum: true}
	for _, e := range m.Entries {
		want[e.Sum] = true
	}
	delete(want, "")
	sum, got := r.keep(m), map[string]bool{}
	if err := r.Store.NoteSums(sum, got); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, want %v: %v", got, want, err)
	}

	text, _ := m.Encode()
	r.ok(r.Store.WriteFile(sum, text[:len(text)/2], 0o600))
	if err := r.Store.NoteSums(sum, got); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("half a manifest gives %v, so its other files would be pruned", err)
	}
}

// The record of 200,000 files has 35 MB for each release, and the machine may have only 512 MB.
func TestTheStateFileIsHeldInMemoryOnlyOnce(t *testing.T) {
	const size = 8 * stateBuffer
	r := newRig(t)
	r.ok(r.Dir.Mkdir(stagingDir, 0o700))
	allocated := func(work func()) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		work()
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	line, sum := r.list(files{"page": "1"}).Encode()
	line = append(line, strings.Repeat(" ", size)...)
	texts := map[string][]byte{sumOf(line): line}
	if n := allocated(func() { r.ok(r.writeState(sum, texts, paths{Own: []string{"mine"}})) }); n > size/2 {
		t.Errorf("writing %d bytes allocates %d", size, n)
	}
	var known state
	var err error
	if n := allocated(func() { known, err = r.readState() }); n > size*5/2 { // -race doubles a buffer
		t.Errorf("reading %d bytes allocates %d", size, n)
	}
	if err != nil || known.isCutOff || len(known.Own) != 1 || !reflect.DeepEqual(known.texts, texts) {
		t.Errorf("it reads %d releases and the paths %v: %v", len(known.texts), known.paths, err)
	}
}
