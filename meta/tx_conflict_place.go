package meta

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// A version in /.conflicts has left the directories that guarded it, and their quotas. From level 6
// on, only somebody who could reach the original can reach it, and only late changes add to
// /.conflicts: its quota is always used up, and a quota never refuses those.

const (
	conflictsDir = ".conflicts"
	// spareNames is how many other names are tried for a directory whose name a user has taken.
	spareNames = 16
)

// conflictsLimit is the least that a quota can have, since 0 is no limit.
var conflictsLimit = record.Amount{Bytes: 1, Files: 1}

// conflictDirs keeps the directories of the conflicts.
type conflictDirs inVolume

// choose returns the directory for a user's version of a file in from, and its path:
//
//	/.conflicts/UID             if the user can reach from
//	/.conflicts/group-GID/UID   if he can as a member of that group; the leader knows no members
//	/.conflicts/0               otherwise, or if from is unknown
func (x conflictDirs) choose(uid uint32, from honeyant.Ino) (_ honeyant.Ino, at string, err error) {
	dir, err := x.directory(honeyant.RootIno, conflictsDir, acl.Gate{Mode: 0o755})
	if err != nil {
		return 0, "", err
	}
	at = "/" + dir.Name
	user := acl.Caller{UID: uid}
	if x.tx.Level >= feature.Conflicts {
		x.limit(dir)
		user = x.reader(uid, from)
	}
	for _, gid := range user.Groups {
		dir, err = x.directory(dir.Attr.Ino, fmt.Sprint("group-", gid), acl.Gate{GID: gid, Mode: 0o750})
		if err != nil {
			return 0, "", err
		}
		at = path.Join(at, dir.Name)
	}
	dir, err = x.directory(dir.Attr.Ino, fmt.Sprint(user.UID), acl.Gate{UID: user.UID, Mode: 0o700})
	if err != nil {
		return 0, "", err
	}
	return dir.Attr.Ino, path.Join(at, dir.Name), nil
}

// reader returns the user, with the one group that he may need to reach a directory. Where that
// does not do, it returns root.
func (x conflictDirs) reader(uid uint32, ino honeyant.Ino) acl.Caller {
	dir, ok := trees(x).peek(ino)
	if uid == 0 || !ok || !dir.Attr.IsDir() {
		return acl.Caller{}
	}
	var gates acl.Gates
	candidates, depth := []acl.Caller{{UID: uid}}, 0
	for up := range x.tx.ancestors(x.v, dir) {
		g := x.tx.trash(x.v).gate(up)
		gates, ino = gates.With(g), up.Attr.Ino
		if !admitsAlways(g, candidates[0]) {
			for _, gid := range groupsOf(g) {
				candidates = append(candidates, acl.Caller{UID: uid, Groups: []uint32{gid}})
			}
		}
		depth++
		if depth > maxLossDepth || len(candidates) > record.MaxGates || len(gates) > record.MaxGates {
			return acl.Caller{}
		}
	}
	for _, user := range candidates {
		refuses := func(g acl.Gate) bool { return !admitsAlways(g, user) }
		if ino == honeyant.RootIno && !slices.ContainsFunc(gates, refuses) { // else a parent is deleted
			return user
		}
	}
	return acl.Caller{}
}

// admitsAlways reports whether a user gets through a gate, whichever further groups he is in.
func admitsAlways(g acl.Gate, user acl.Caller) bool {
	refusesWith := func(gid uint32) bool {
		return !g.Allows(acl.Caller{UID: user.UID, Groups: append(slices.Clip(user.Groups), gid)}, acl.Search)
	}
	return g.Allows(user, acl.Search) && !slices.ContainsFunc(groupsOf(g), refusesWith)
}

// groupsOf lists the groups that a gate names.
func groupsOf(g acl.Gate) []uint32 {
	groups := []uint32{g.GID}
	list, _ := acl.Parse([]byte(g.ACL)) // a damaged one admits no group
	for _, e := range list {
		if e.Tag == acl.Group {
			groups = append(groups, e.ID)
		}
	}
	return groups
}

// directory finds or makes a directory that admits nobody whom want does not.
func (x conflictDirs) directory(parent honeyant.Ino, name string, want acl.Gate) (*record.Inode, error) {
	const op = "meta.Flush"
	byGroup := want.Mode&0o007 == 0 && want.Mode&0o070 != 0
	next := name
	for n := range spareNames {
		if _, taken := x.tx.entry(x.v, parent, next); !taken {
			x.tx.NewIno = 0
			return x.make(parent, next, want, byGroup)
		}
		dir, err := x.tx.child(op, x.v, parent, next)
		if err != nil {
			return nil, err
		}
		rightGroup := !byGroup || dir.Attr.GID == want.GID && dir.Marks&record.MarkAccessACL == 0
		if dir.Attr.IsDir() && dir.Attr.UID == want.UID && dir.Attr.Mode&0o777&^want.Mode == 0 && rightGroup {
			return dir, nil
		}
		next = fmt.Sprintf("%s.%d", name, n+1)
	}
	return nil, honeyant.E(op, honeyant.Exist, name, nil)
}

// make creates that directory. One for a group inherits neither another group nor an ACL.
func (x conflictDirs) make(parent honeyant.Ino, name string, want acl.Gate, byGroup bool) (*record.Inode, error) {
	_, err := (&Make{Volume: x.v, Parent: parent, Name: name, Mode: honeyant.ModeDir | want.Mode, UID: want.UID}).eval(x.tx)
	if err != nil {
		return nil, err
	}
	dir, err := x.tx.child("meta.Flush", x.v, parent, name)
	if err == nil && byGroup {
		dir.Attr.GID, dir.Attr.Mode = want.GID, honeyant.ModeDir|want.Mode
		x.tx.xattrs(x.v).remove(dir, record.XattrAccess)
		x.tx.putInode(x.v, dir)
	}
	return dir, err
}

// limit gives /.conflicts its quota, unless a person has set one.
func (x conflictDirs) limit(top *record.Inode) {
	if !top.QuotaRoot {
		x.tx.quotas(x.v).begin(top, conflictsLimit)
		top.Attr.Version++
		x.tx.putInode(x.v, top)
	}
}

// limitOlder is called when level 6 comes.
func (x conflictDirs) limitOlder() {
	top, err := x.tx.child("meta.PutSetting", x.v, honeyant.RootIno, conflictsDir)
	if err == nil && top.Attr.IsDir() && top.Attr.UID == 0 {
		x.limit(top)
	}
}

// lateAmongConflicts reports whether a journal record meets an inode in the quota of /.conflicts.
// That quota must not keep its program's later links and renames from their places.
func (x quotaTable) lateAmongConflicts(i *record.Inode) bool {
	if !x.tx.Journal || x.tx.Level < feature.Conflicts {
		return false
	}
	chain := x.chain(i.Attr.Quota)
	if len(chain) == 0 {
		return false
	}
	top, ok := trees(x).peek(chain[0].Dir)
	return ok && top.Parent == honeyant.RootIno && strings.HasPrefix(top.Name, conflictsDir)
}
