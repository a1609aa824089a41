package webdav

import (
	"strings"

	"golang.org/x/text/unicode/norm"
)

// settle lets the request be for the name as it is in the directory.
func (t *tree) settle() {
	name := t.spelled(t.name)
	if name == t.name {
		return
	}
	url := t.r.URL
	slash := strings.HasSuffix(url.Path, "/")
	t.name, url.Path, url.RawPath = name, t.prefix+"/"+name, ""
	if slash {
		url.Path += "/"
	}
}

// spelled is a name as it is in the directory. Unicode has two ways to write ü or ガ: macOS asks for
// the one in parts, Linux and Windows mostly write the other one. What is not there in any way
// stays as the client says it.
func (t *tree) spelled(name string) string {
	if strings.IndexFunc(name, func(r rune) bool { return r >= 0x80 }) < 0 {
		return name
	}
	if _, err := t.root.Lstat(name); err == nil {
		return name
	}
	return t.root.Respell(name, norm.NFC.String, norm.NFD.String)
}
