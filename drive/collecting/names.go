// This file chooses the name of a collected file. Whether a name is refused depends only on its
// text, so a visitor cannot learn which names exist.

package collecting

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"unicode"

	"golang.org/x/sys/unix"
	"golang.org/x/text/unicode/norm"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// numbered is how many names are tried before a random one, so that a visitor who repeats a name
// cannot make each upload slower.
const numbered = 20

// cleanName returns the name under which a file is stored. Programs obey files that begin with a
// dot, and lists hide them. Control characters and direction marks disguise a file's type.
func cleanName(name string) (string, error) {
	if name == "" || strings.Contains(name, "/") || len(name) > unix.NAME_MAX {
		return "", refuse(http.StatusBadRequest, "put a file's name after the link, of at most 255 bytes and without a folder")
	}
	name = strings.Map(func(r rune) rune {
		if r == '\\' || unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return '_'
		}
		return r
	}, strings.ToValidUTF8(name, "_"))
	if name[0] == '.' {
		name = "_" + name[1:]
	}
	if access.Own(name) {
		return "", refuse(http.StatusBadRequest, "this name is reserved; choose another")
	}
	return name, nil
}

// renameToFree gives a file the name, or one like it if that is taken.
func renameToFree(folder *access.View, file served.StoreWhole, name string) error {
	for n := 1; n <= numbered; n++ {
		to := name
		if n > 1 {
			to = served.WithSuffix(name, fmt.Sprint(n))
		}
		if folder.MayRemove(to) != nil { // a name that no door serves, such as a users file
			continue
		}
		if folder.Respell(to, norm.NFC.String, norm.NFD.String) != to { // WebDAV would mistake them
			continue
		}
		if err := file.Add(to); !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return file.Add(served.WithSuffix(name, strings.ToLower(rand.Text()[:12])))
}
