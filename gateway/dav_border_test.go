package gateway_test

import (
	"os"
	"strings"
)

// moveAnAlbumAcrossAQuota needs a colony for its quota.
func (o office) moveAnAlbumAcrossAQuota() {
	const album, family = "/team/holiday", "/team/family"
	large := strings.Repeat("x", 3<<20)
	for _, dir := range []string{family, album, album + "/day", album + "/empty"} {
		o.want("201", anna, "MKCOL", dir, "")
	}
	o.machine.OK("quota", "set", o.top+family, "4MiB")
	photos := map[string]string{"/a": "first", "/day/b": large, "/day/c": large}
	for name, text := range photos {
		o.want("201", anna, "PUT", album+name, text)
	}
	isWhole := func(dir, not string) {
		o.Helper()
		for name, text := range photos {
			if got, err := os.ReadFile(o.top + dir + name); string(got) != text {
				o.Errorf("%s has %d bytes: %v", dir+name, len(got), err)
			}
		}
		o.want("207", anna, "PROPFIND", dir+"/empty", "", "Depth", "0")
		o.want("404", anna, "PROPFIND", not, "", "Depth", "0")
	}
	o.want("the quota of /team/family has no room", anna, "MOVE", album, "", "Destination", family+"/album")
	isWhole(album, family+"/album")

	o.want("204", anna, "DELETE", album+"/day/c", "")
	delete(photos, "/day/c")
	check(o.T, os.Chmod(o.top+album+"/day", 0o750))
	o.want("201", anna, "MOVE", album, "", "Destination", family+"/album")
	isWhole(family+"/album", album)
	if info, err := os.Stat(o.top + family + "/album/day"); err != nil || info.Mode().Perm() != 0o750 {
		o.Errorf("the folder has lost its mode: %v, %v", info, err)
	}

	// A client repeats a move that was cut off.
	o.want("201", anna, "MKCOL", album, "")
	o.want("border of the quota", anna, "MOVE", album, "", "Destination", family+"/album")
	o.want("200 first", anna, "GET", family+"/album/a", "")
}
