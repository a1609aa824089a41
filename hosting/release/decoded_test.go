package release

import (
	"errors"
	"io/fs"
	"maps"
	"reflect"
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
