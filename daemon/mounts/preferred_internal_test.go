package mounts

import "testing"

func TestPreferred(t *testing.T) {
	m := &Table{list: map[string]*mounted{}, wanted: map[string]*wantedMount{}}
	expect := func(last, want string, there bool) {
		t.Helper()
		if got, mounted := m.Preferred(last); got != want || mounted != there {
			t.Errorf("after %q: %q, %v; want %q, %v", last, got, mounted, want, there)
		}
	}
	expect("/gone", "", false)
	m.list["/a"] = &mounted{once: true}
	expect("", "/a", true)
	m.wanted["/srv"] = &wantedMount{}
	expect("", "/srv", false)
	m.list["/mnt"] = &mounted{}
	expect("", "/mnt", true)
	expect("/srv", "/srv", false)
}
