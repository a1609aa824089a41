// This file hides private folders from a link's visitors, who otherwise get the view of the link's
// maker. Only a link to such a folder, or to something in it, shows its files.

package access

import (
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/users"
)

// apart is the private folders below the directory of a link.
type apart struct {
	*accounts.Privacy
	dir string
}

func (a *apart) hides(p string) bool { return a != nil && !within(a.dir, p) && a.Is(p) }

// PrivacyIn returns that of a users file, with the view's real paths.
func PrivacyIn(v *View, file *users.File) *accounts.Privacy {
	p := &accounts.Privacy{}
	for _, f := range file.AllFolders() {
		p.Add(f.User, accounts.Folder{Path: v.unalias(f.Path), ReadOnly: f.ReadOnly})
	}
	return p
}

// KeepApart hides the private folders below the view's directory, except the visitor's own. That
// also holds for the view from which this one was made.
func KeepApart(v *View, file *users.File) {
	p := PrivacyIn(v, file)
	for _, own := range v.folders {
		p.Share(own.Path)
	}
	v.apart = &apart{p, v.dir}
}
