package proc

import (
	"slices"
	"strings"
	"testing"
)

func TestParseMounts(t *testing.T) {
	const text = `22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
36 22 98:1 /mnt1 /mnt2 rw,noatime master:1 shared:7 - ext3 /dev/with\040space rw,errors=continue
37 22 0:52 /a\134b /mnt/a\040b\134c rw,nosuid,nodev - fuse.honeyant honeyant rw,user_id=0
38 22 0:53 / /mnt/odd\0 rw - tmpfs  rw
rubbish
39 22 x:y / /bad rw - tmpfs tmpfs rw
x 22 0:54 / /bad rw - tmpfs tmpfs rw
40 22 0:55 / /bad rw tmpfs tmpfs rw
`
	want := []Mount{
		{ID: 22, Parent: 1, Major: 254, Root: "/", Point: "/", Type: "ext4", Source: "/dev/vda", Options: "rw", Shared: true},
		{ID: 36, Parent: 22, Major: 98, Minor: 1, Root: "/mnt1", Point: "/mnt2", Type: "ext3", Source: "/dev/with space", Options: "rw,errors=continue", Shared: true},
		{ID: 37, Parent: 22, Minor: 52, Root: `/a\b`, Point: `/mnt/a b\c`, Type: "fuse.honeyant", Source: "honeyant", Options: "rw,user_id=0"},
		{ID: 38, Parent: 22, Minor: 53, Root: "/", Point: `/mnt/odd\0`, Type: "tmpfs", Options: "rw"},
	}
	got := parseMounts(text)
	if !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got[1].Device() != "98:1" {
		t.Errorf("device %q", got[1].Device())
	}
}

// The kernel escapes only ASCII blanks. Others, such as the space of Japanese keyboards, are part
// of the name.
func TestParseMountsKeepsOddNames(t *testing.T) {
	got := parseMounts("37 22 0:52 /a\u00a0b /mnt/写真\u3000夏 rw - overlay none rw,upperdir=/a\\040b\\134040\n")
	want := Mount{ID: 37, Parent: 22, Minor: 52, Root: "/a\u00a0b", Point: "/mnt/写真\u3000夏", Type: "overlay", Source: "none", Options: `rw,upperdir=/a b\040`}
	if len(got) != 1 || got[0] != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestParseMountsLeavesOutTheInnerRoot(t *testing.T) {
	for _, c := range []struct{ root, kind, want string }{
		{InnerRoot, "fuse.honeyant", "/"},
		{InnerRoot + "/a/b//deleted", "fuse.honeyant", "/a/b//deleted"},
		{InnerRoot + "s", "fuse.honeyant", InnerRoot + "s"},
		{InnerRoot, "ext4", InnerRoot},
	} {
		got := parseMounts("37 22 0:52 " + c.root + " /mnt rw - " + c.kind + " none rw\n")
		if len(got) != 1 || got[0].Root != c.want || got[0].Inner != (c.root != c.want) {
			t.Errorf("%s of %s: %+v", c.root, c.kind, got)
		}
	}
}

func TestMountsFindsTheRoot(t *testing.T) {
	all, err := Mounts()
	if err != nil || !slices.ContainsFunc(all, func(m Mount) bool { return m.Point == "/" }) {
		t.Errorf("%d mounts without /, %v", len(all), err)
	}
}

func FuzzParseMounts(f *testing.F) {
	f.Add("36 22 0:52 / /mnt/a\\040b rw - fuse.honeyant honeyant rw\n")
	f.Add("\\ \\1 - ")
	f.Fuzz(func(t *testing.T, text string) {
		for _, m := range parseMounts(text) {
			if m.Point == "" || m.Root == "" || m.Type == "" {
				t.Errorf("%+v", m)
			}
		}
	})
}

// Mounts in a mount, beside it, and in a part of it that is bound elsewhere.
func TestWhatIsMountedInside(t *testing.T) {
	const root = "22 1 254:0 / / rw - ext4 /dev/vda rw\n30 22 0:51 / /mnt/colony rw - fuse.honeyant honeyant rw\n"
	for more, want := range map[string][]string{
		"": nil,
		"31 22 0:52 / /mnt/other rw - tmpfs none rw\n":                                                         nil,
		"31 30 0:52 / /mnt/colony/a/b rw - tmpfs none rw\n":                                                    {"/a/b"},
		"31 22 0:51 /a /srv rw - fuse.honeyant honeyant rw\n":                                                  nil,
		"31 22 0:51 /a//deleted /srv rw - fuse.honeyant honeyant rw\n32 31 0:52 / /srv/b rw - tmpfs none rw\n": {"/a/b"},
	} {
		var ours, absent Uses
		ours.add(Self, parseMounts(root+more), []uint32{51})
		absent.add(Self, parseMounts(root+more), []uint32{53})
		if !slices.Equal(ours.Inside, want) || len(ours.Mounts) != strings.Count(root+more, "0:51") || absent.Inside != nil || absent.Mounts != nil {
			t.Errorf("%q: %+v, want %q inside; of a device that is not there: %+v", more, ours, want, absent)
		}
	}
}
