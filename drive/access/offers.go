package access

import (
	"os"
	"slices"
)

// Rights tells whether the visitor may change, and also rename or remove, a name in a directory
// that the view has opened. It is for what a page offers: each change is judged anew.
func (v *View) Rights(dir *os.File, name string) (changes, removes bool) {
	has := v.step(join(dir.Name(), name), false)
	return has >= change, has >= write
}

// Start returns the directory in which the visitor is most likely to work: the private one, or else
// the first that can be written. It is "" if there is none.
func (v *View) Start() string {
	writable := v.Writable()
	for _, f := range v.folders {
		if name, inside := below(f.Path, v.dir); inside && f.Private && slices.Contains(writable, name) {
			writable = slices.Insert(writable, 0, name)
			break
		}
	}
	for _, name := range writable {
		if info, err := v.Stat(name); err == nil && info.IsDir() {
			return name
		}
	}
	return ""
}
