package access

import (
	"context"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"github.com/honeyant/honeyant/drive/users"
)

// FrontEnd is a served directory, and who may come to it.
type FrontEnd struct {
	Dir     string
	Visitor Visitor  // without a name
	Public  bool     // no login is needed
	Writes  bool     // not even for a change
	Buckets bool     // it serves S3
	Logins  []string // of the site, beside those of the users file
}

// doors has the context of each *Door of this process.
var doors sync.Map

// Announce makes a door known to OnlyWriter until ctx ends.
func Announce(ctx context.Context, d FrontEnd) {
	doors.Store(&d, ctx)
	context.AfterFunc(ctx, func() { doors.Delete(&d) })
}

// UsersFiles returns the files from which the doors of this process take their logins.
func UsersFiles() []string {
	files := []string{}
	for d, life := range doors.Range {
		if f := d.(*FrontEnd).Visitor.Users; f != nil && life.(context.Context).Err() == nil {
			abs, _ := filepath.Abs(f.Path()) // without a working directory it cannot be read either
			files = append(files, abs)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// OnlyWriter reports whether no door lets anybody but who change a name, or anything below it. The
// name need not exist. It leaves out the keys of S3, which its door can refuse.
//
// Whoever was given a folder above who's own is an administrator, and does not count.
func (v *View) OnlyWriter(name string, who Visitor) (bool, error) {
	w := &walk{View: v, need: pass, follow: true}
	var p string
	if w.run("stat", name, func(at place) error { p = at.path; return notLink(at) }) != nil {
		p = path.Join(w.reached, path.Join(w.todo...))
	}
	q := privacy{secrets: v.secrets, path: v.secrets.unmount(path.Clean(p)), user: who.Name}
	for _, f := range v.folders {
		if at := v.secrets.unmount(f.Path); (f.Private || f.User == who.Name) && within(q.path, at) && (q.own == "" || within(q.own, at)) {
			q.own = at
		}
	}
	// Other gateways may use the same users file, so its folders for anonymous count in any case.
	_, limited, err := who.Users.Folders("")
	if err != nil {
		return false, err
	}
	all := []*FrontEnd{{Dir: v.alias, Visitor: Visitor{Users: who.Users}, Public: limited, Writes: true}}
	for d, life := range doors.Range {
		if life.(context.Context).Err() == nil {
			all = append(all, d.(*FrontEnd))
		}
	}
	for _, d := range all {
		if shared, err := q.through(d); shared || err != nil {
			return false, err
		}
	}
	return true, nil
}

// privacy is one call of OnlyWriter. Its paths in a colony lie below volumePoint.
type privacy struct {
	secrets   *secrets
	path, own string // own: the user's outermost folder above path, or ""
	user      string
}

// through reports whether somebody else may write through a door.
func (q privacy) through(d *FrontEnd) (bool, error) {
	top := RealPath(d.Dir)
	rest, inside := below(q.path, q.secrets.unmount(top))
	if !inside && !within(q.secrets.unmount(top), q.path) {
		return false, nil
	} else if !inside {
		rest = ""
	}
	names := slices.Clone(d.Logins)
	if d.Public {
		names = append(names, "")
	}
	if d.Visitor.Users != nil {
		known, err := d.Visitor.Users.Logins(func(k users.Key) bool { return k.Secret == "" })
		if err != nil {
			return false, err
		}
		names = append(names, known...)
	}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return name == q.user }) {
		other := d.Visitor
		other.Name, other.ReadOnly = name, name == "" && !d.Writes
		r, err := newRules(context.Background(), top, d.Dir, other, q.secrets)
		if err != nil {
			return false, err
		}
		r.folders = slices.DeleteFunc(r.folders, func(f users.Folder) bool {
			at := q.secrets.unmount(f.Path)
			return f.User == name && q.own != "" && at != q.own && within(q.own, at)
		})
		at := join(top, rest)
		below := func(f users.Folder) bool { return within(f.Path, at) && r.granted(f.Path) >= change }
		if r.granted(at) >= change || slices.ContainsFunc(r.folders, below) {
			return true, nil
		}
	}
	return false, nil
}
