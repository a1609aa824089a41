// The doors read only users files, and the colony keeps accounts. These two functions convert one
// into the other, and neither gives anybody more than they had.

package users

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/accounts"
)

// adminMark begins a comment that names an administrator. Older programs ignore it.
const adminMark = "# administrator: "

// Administrator reports whether Format has marked a user with a password as an administrator, and
// returns the hash of that password. It needs no quorum, and so may be out of date.
func (f *File) Administrator(name string) (hash string, is bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refresh() != nil || !f.admins[name] {
		return "", false
	}
	hash, is = f.hashes[name]
	return hash, is
}

// Format returns the colony's users as a users file of a machine that has the volume at mount.
func Format(all accounts.All, mount string) []byte {
	text := []byte(accounts.CopyHeader + DefaultMark + accounts.Nowhere + "\n")
	if all.Limited {
		text = append(text, noFolder+"\n"...)
	}
	for _, a := range all.Accounts {
		if a.Hash != "" {
			text = fmt.Appendf(text, "%s:%s\n", a.Name, a.Hash)
		}
		text = appendMarks(text, a, mount)
		if a.Admin {
			text = append(text, adminMark+a.Name+"\n"...)
		}
		for _, k := range a.Keys {
			if k.Kind == S3 || k.Kind == SSH {
				text = fmt.Appendf(text, "%s %s:%s\n", a.Name, k.Kind, keyValue(k))
			}
		}
		for _, f := range a.Folders {
			text = append(text, Folder{User: a.Name, Path: path.Join(mount, f.Path), ReadOnly: f.ReadOnly}.line().text+"\n"...)
		}
	}
	return text
}

// Accounts returns what the file at path gives, with its secrets. Drives and folders are paths of
// this machine. A user has no Only if the file gives them every door that names it.
func Accounts(path string) (accounts.All, error) {
	lines, err := read(path)
	byName := map[string]*accounts.Account{}
	of := func(name string) *accounts.Account {
		if byName[name] == nil {
			byName[name] = &accounts.Account{Name: name}
		}
		return byName[name]
	}
	for _, l := range lines {
		removed, isMark := strings.CutPrefix(l.text, removedMark)
		switch {
		case isMark:
			of(removed).Revoked = true
		case l.name != "" && l.fault() == "":
			of(l.name).Hash = l.hash
		case l.key.ID != "":
			a := of(l.key.User)
			a.Keys = append(a.Keys, l.accountKeys()...)
		case l.folder.Path != "":
			a := of(l.folder.User)
			a.Folders = append(a.Folders, accounts.Folder{Path: l.folder.Path, ReadOnly: l.folder.ReadOnly})
		}
	}
	all := accounts.All{Limited: hasLimits(lines)}
	marks := marksOf(lines)
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		a := *byName[name]
		a.Removed = a.Revoked && !a.CanLogIn() && len(a.Folders) == 0
		if !a.Removed {
			marks.describe(&a)
		}
		all.Accounts = append(all.Accounts, a)
	}
	return all, err
}

// accountKeys returns the key of a line, or none if it lets nobody in.
func (l line) accountKeys() []accounts.Key {
	if l.key.Kind == S3 {
		return []accounts.Key{{Kind: S3, ID: l.key.ID, Secret: l.key.Secret, Buckets: l.key.Buckets, ReadOnly: l.key.ReadOnly}}
	}
	_, public, _ := strings.Cut(l.text, ":")
	key, err := accounts.SSHKey([]byte(public))
	if err != nil {
		return nil
	}
	return []accounts.Key{key}
}
