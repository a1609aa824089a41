package torture

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// The workload mixed has a tree for each machine, and its model in a file of the host. One program
// at a time changes a tree, in each round on another machine.

const (
	mostDirs, mostFiles, mostSnapshots = 5, 20, 2
	// rescued is a directory of each tree that only audits restore to.
	rescued = "open-rescued"
)

// mixer is a program at work on one tree.
type mixer struct {
	*program
	*model
	name string
}

// A step that finds nothing to work on does nothing.
var mixedSteps = []func(*mixer){
	(*mixer).mkdir, (*mixer).mkdir, (*mixer).setPolicy, (*mixer).renameDir, (*mixer).removeDir, (*mixer).undeleteDir,
	(*mixer).create, (*mixer).create, (*mixer).create, (*mixer).create, (*mixer).overwrite, (*mixer).overwrite, (*mixer).chmod, (*mixer).setACL,
	(*mixer).copy, (*mixer).copy, (*mixer).link, (*mixer).rename, (*mixer).rename, (*mixer).rename,
	(*mixer).remove, (*mixer).remove, (*mixer).remove, (*mixer).undelete, (*mixer).undelete,
	(*mixer).snapshot, (*mixer).restore, (*mixer).restoreDir, (*mixer).pry,
}

func prepareMixed(p *program) error {
	for _, name := range p.Machines {
		x := &mixer{p, parseModel([]byte("{}")), name}
		err := durably(p.path(p.key()), func() error { return os.Mkdir(x.at(""), 0o755) })
		if err = cmp.Or(err, durably(x.at(""), func() error { return os.Mkdir(x.at(rescued), 0o777) })); err != nil {
			return err
		}
		x.become(x.model)
	}
	return nil
}

func (p *program) mixer(name string) *mixer {
	x := &mixer{program: p, name: name}
	raw, err := os.ReadFile(x.modelFile())
	if err != nil {
		panic(err)
	}
	x.model = parseModel(raw)
	return x
}

func mix(p *program) {
	if exists(filepath.Join(p.Work, hushFile)) {
		time.Sleep(tick / 5)
		return
	}
	x := p.mixer(p.Machines[(slices.Index(p.Machines, p.Machine)+p.Round)%len(p.Machines)])
	pick(p.chance, mixedSteps)(x)
}

func (x *mixer) modelFile() string { return filepath.Join(x.Work, "model-"+x.name+".json") }

func (x *mixer) become(m *model) {
	m.save(x.modelFile())
	x.model = m
}

// at turns a name in the tree into a path on the mount.
func (x *mixer) at(name string) string { return x.path(x.key(x.name), name) }

// oneOf returns a random name that suits, or "".
func oneOf[T any](x *mixer, m map[string]T, suits func(string) bool) string {
	names := slices.DeleteFunc(sorted(m), func(name string) bool { return suits != nil && !suits(name) })
	if len(names) == 0 {
		return ""
	}
	return pick(x.chance, names)
}

// fresh returns a name for a new file, or "" if the tree has that many files.
func (x *mixer) fresh(most int) string {
	if dir := oneOf(x, x.Dirs, nil); dir != "" && len(x.Files) < most {
		return dir + "/" + x.nearLimit(fmt.Sprint(unique()))
	}
	return ""
}

// nearLimit sometimes fills a name with odd characters. They are UTF-8, since the model is JSON,
// and none is the @ of a restore.
func (x *mixer) nearLimit(name string) string {
	if x.chance.IntN(4) > 0 {
		return name
	}
	rest := seedtest.OddText.Name(x.chance, honeyant.MaxName-len(name)-x.chance.IntN(2))
	return name + strings.ReplaceAll(rest, "@", "a")
}

// freshDir returns a new name for a directory of the same kind as another.
func freshDir(like string) string {
	kind, _, _ := strings.Cut(like, "-")
	return fmt.Sprint(kind, "-", unique())
}

func (x *mixer) sure(dir string) bool { return !x.Unsure[dir] }

func (x *mixer) roomForDir() bool {
	return len(slices.DeleteFunc(sorted(x.Dirs), func(dir string) bool { return x.Unsure[dir] })) < mostDirs
}

// refusal is an error after which nothing has changed.
type refusal struct{ error }

// change makes a change in the model and, with call, durably in the colony. Meanwhile the model's
// file has only what is certain either way, because the program may be killed.
func (x *mixer) change(what string, inModel func(*model), call func() error) {
	before, next := x.model, x.after(inModel)
	x.become(before.either(next))
	refused := false
	done := x.do(op{Do: put, Key: x.key(x.name) + ": " + what, Value: unique()}, func(*op) error {
		err := call()
		if _, refused = errors.AsType[refusal](err); refused {
			before.Secret = next.Secret // it may have shown a part meanwhile
			x.become(before)
		}
		if err != nil {
			return err
		}
		x.become(next)
		for dir := range next.Dirs {
			if limited(dir) && next.used(dir) > mixedQuota {
				return violated("%s has %d bytes in a quota of %d", dir, next.used(dir), mixedQuota)
			}
		}
		return nil
	})
	if !done && !refused {
		time.Sleep(time.Second) // or a short fault would leave nothing certain
		return
	}
	for _, name := range sorted(x.Files) {
		if x.Files[name] != before.Files[name] {
			x.checkFile(x.key(x.name), name, x.Files[name])
		}
	}
	x.rest(100 * time.Millisecond)
}

func (x *mixer) applyPolicy(dir string, p policy) error {
	if p.Tier {
		return x.applyTier(dir, p)
	}
	words := []string{"policy", "set", x.at(dir), fmt.Sprint("copies=", p.Copies), "bucket=off", "placement=spread", "tier=off"}
	switch {
	case p.Copies == 0:
		words = []string{"policy", "rm", x.at(dir)}
	case p.Copies == 1:
		words[5] = "placement=pinned:" + buckettest.Name
	case p.Bucket:
		words[4] = "bucket=" + buckettest.Name
	}
	if os.Getenv(farEnv) != "" && p.Copies > 0 { // a bucket that fsync waits for cannot be far too
		words = append(words, "far=off")
		if !p.Bucket {
			words[len(words)-1] = "far=" + buckettest.Name
		}
	}
	return x.honeyant(words...)
}

// applyTier asks the daemon itself: with the command's shortest time, a minute, audits would keep
// all data warm.
func (x *mixer) applyTier(dir string, p policy) error {
	var stores []api.StoreStatus
	if err := x.ask("store.ls", nil, &stores); err != nil {
		return err
	}
	at := slices.IndexFunc(stores, func(s api.StoreStatus) bool { return s.Bucket == buckettest.Name })
	if at < 0 {
		return errors.New("the bucket is not listed")
	}
	tier, err := honeyant.ParseStoreID(stores[at].ID)
	if err != nil {
		return err
	}
	return x.ask("policy.set", handlers.PolicyRequest{Path: x.at(dir), Policy: honeyant.Policy{Copies: uint8(p.Copies), Tier: tier, After: 3 * time.Second}}, nil)
}

func (x *mixer) mkdir() {
	if !x.roomForDir() {
		return
	}
	dir, p, mode := freshDir(pick(x.chance, dirKinds)), pick(x.chance, policies), fs.FileMode(0o777)
	if private(dir) {
		mode = 0o700
	}
	x.change(fmt.Sprint("mkdir ", dir, p), func(m *model) { m.Dirs[dir] = p }, func() error {
		err := durably(x.at(""), func() error { return os.Mkdir(x.at(dir), mode) })
		if err == nil && limited(dir) {
			err = x.honeyant("quota", "set", x.at(dir), fmt.Sprint(mixedQuota/1000, "kB"))
		}
		if err == nil && p.Copies > 0 {
			err = x.applyPolicy(dir, p)
		}
		return err
	})
}

func (x *mixer) setPolicy() {
	if dir, p := oneOf(x, x.Dirs, nil), pick(x.chance, policies); dir != "" && p != x.Dirs[dir] {
		x.change(fmt.Sprint("policy ", dir, p), func(m *model) { m.Dirs[dir] = p }, func() error { return x.applyPolicy(dir, p) })
	}
}

func (x *mixer) renameDir() {
	from := oneOf(x, x.Dirs, x.sure)
	if from == "" {
		return
	}
	to := freshDir(from)
	x.change("mv "+from+" "+to, func(m *model) {
		moveDir(m.Dirs, from, to)
		moveDir(m.Files, from, to)
		moveDir(m.Trash, from, to)
	}, func() error { return durably(x.at(""), func() error { return os.Rename(x.at(from), x.at(to)) }) })
}

// newVersion gives a file new contents. Half of them are large enough for a copy to share them.
func (x *mixer) newVersion(f file) file {
	const shared, most = 256 << 10, 400_008
	for large := x.chance.IntN(2) == 0; ; {
		f.Version = unique()
		if f.Size, _ = sizeOf(f.Version); f.Size <= most && large == (f.Size > shared) {
			return f
		}
	}
}

func (x *mixer) newFile(f file) file {
	f.Inode, f.Mode, f.UID = unique(), pick(x.chance, []fs.FileMode{0o600, 0o644, 0o644}), pick(x.chance, []int{0, owner})
	f.Barred = x.chance.IntN(4) == 0
	return f
}

// permit gives a file its mode, and its ACL if it has one.
func (f file) permit(to *os.File) error {
	if !f.Barred {
		return to.Chmod(f.Mode)
	}
	return unix.Fsetxattr(int(to.Fd()), record.XattrAccess, f.acl(), 0)
}

func (f file) acl() []byte {
	if !f.Barred {
		return nil
	}
	entry := func(tag uint16, perm fs.FileMode) acl.Entry {
		return acl.Entry{Tag: tag, Perm: uint16(perm & 7), ID: acl.NoID}
	}
	return acl.List{
		entry(acl.UserObj, f.Mode>>6), {Tag: acl.User, ID: stranger}, entry(acl.GroupObj, 4), entry(acl.Mask, f.Mode>>3), entry(acl.Other, f.Mode),
	}.Bytes()
}

// edit changes an open file and syncs it.
func (x *mixer) edit(name string, flags int, change func(*os.File) error) error {
	f, err := os.OpenFile(x.at(name), os.O_WRONLY|flags, 0o600)
	if err != nil {
		return err
	}
	if err = change(f); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// makeFile creates a file. If a quota refuses that, it removes what there is of it.
func (x *mixer) makeFile(name string, f file, fill func(*os.File) error) error {
	dir := x.at(dirOf(name))
	err := durably(dir, func() error {
		return x.edit(name, os.O_CREATE|os.O_EXCL, func(to *os.File) error {
			return cmp.Or(to.Chown(f.UID, f.UID), f.permit(to), fill(to))
		})
	})
	if errors.Is(err, syscall.EDQUOT) && durably(dir, func() error { return os.Remove(x.at(name)) }) == nil {
		return refusal{err}
	}
	return err
}

func (x *mixer) create() {
	name, f := x.fresh(mostFiles), x.newVersion(x.newFile(file{}))
	if name == "" {
		return
	}
	x.change(fmt.Sprint("create ", name, f), func(m *model) { m.Files[name], m.Secret[f.Version] = f, true }, func() error {
		return x.makeFile(name, f, func(to *os.File) error {
			_, err := to.Write(content(f.Version))
			return err
		})
	})
}

// copy copies as cp does. io.Copy would hide an EIO by trying another way.
func (x *mixer) copy() {
	from, name := oneOf(x, x.Files, nil), x.fresh(mostFiles)
	if from == "" || name == "" {
		return
	}
	f := x.newFile(x.Files[from])
	x.change(fmt.Sprint("cp ", from, " ", name, f), func(m *model) { m.Files[name] = f }, func() error {
		source, err := os.Open(x.at(from))
		if err != nil {
			return err
		}
		defer source.Close()
		return x.makeFile(name, f, func(to *os.File) error {
			for left := f.Size; left > 0; {
				n, err := unix.CopyFileRange(int(source.Fd()), nil, int(to.Fd()), nil, left, 0)
				if n <= 0 {
					return cmp.Or(err, io.ErrUnexpectedEOF)
				}
				left -= n
			}
			return nil
		})
	})
}

// alter changes a file under all its names.
func (x *mixer) alter(what, name string, f file, call func(*os.File) error) {
	x.change(fmt.Sprint(what, " ", name, f), func(m *model) {
		if f.Version != m.Files[name].Version {
			m.Secret[f.Version] = true
		}
		for _, name := range m.names(f.Inode) {
			m.Files[name] = f
		}
	}, func() error { return x.edit(name, 0, call) })
}

// overwrite must not reach the copies and snapshots that share the file's data.
func (x *mixer) overwrite() {
	if name := oneOf(x, x.Files, nil); name != "" {
		f := x.newVersion(x.Files[name])
		x.alter("overwrite", name, f, func(to *os.File) error {
			_, err := to.Write(content(f.Version))
			return cmp.Or(err, to.Truncate(int64(f.Size)))
		})
	}
}

func (x *mixer) chmod() {
	if name := oneOf(x, x.Files, nil); name != "" {
		f := x.Files[name]
		f.Mode ^= 0o044
		x.alter("chmod", name, f, func(to *os.File) error { return to.Chmod(f.Mode) })
	}
}

func (x *mixer) setACL() {
	if name := oneOf(x, x.Files, nil); name != "" {
		f := x.Files[name]
		f.Barred = !f.Barred
		x.alter("setfacl", name, f, func(to *os.File) error {
			if f.Barred {
				return f.permit(to)
			}
			return unix.Fremovexattr(int(to.Fd()), record.XattrAccess)
		})
	}
}

// rebind runs a link or rename. One that is bound must not cross the border of a quota.
func (x *mixer) rebind(call func(from, to string) error, from, to string, bound bool) error {
	return durably(x.at(dirOf(from)), func() error {
		return durably(x.at(dirOf(to)), func() error {
			switch err := call(x.at(from), x.at(to)); {
			case errors.Is(err, syscall.EXDEV), errors.Is(err, syscall.EDQUOT):
				return refusal{err}
			case err == nil && bound && dirOf(from) != dirOf(to) && (limited(from) || limited(to)):
				return violated("it has crossed the border of a quota")
			default:
				return err
			}
		})
	})
}

func (x *mixer) link() {
	if from, to := oneOf(x, x.Files, nil), x.fresh(mostFiles); from != "" && to != "" {
		f := x.Files[from]
		x.change("ln "+from+" "+to, func(m *model) { m.Files[to], m.Linked[f.Inode] = f, true },
			func() error { return x.rebind(os.Link, from, to, true) })
	}
}

func (x *mixer) rename() {
	from, to := oneOf(x, x.Files, nil), x.fresh(2*mostFiles)
	if to == "" || x.chance.IntN(4) == 0 {
		to = oneOf(x, x.Files, func(name string) bool { return x.Files[name].Inode != x.Files[from].Inode })
	}
	if from == "" || to == "" {
		return
	}
	bound := len(x.names(x.Files[from].Inode)) > 1
	x.change("mv "+from+" "+to, func(m *model) {
		m.Files[to] = m.Files[from]
		delete(m.Files, from)
	}, func() error { return x.rebind(os.Rename, from, to, bound) })
}

// discard deletes a name. Whether a hard link can come back depends on the file's other names.
func (m *model) discard(name string) {
	if f := m.Files[name]; !m.Linked[f.Inode] {
		m.Trash[name] = deleted{File: f, After: time.Now().UnixNano()}
	}
	delete(m.Files, name)
}

func (x *mixer) remove() {
	if name := oneOf(x, x.Files, nil); name != "" && len(x.Files) > mostFiles/4 {
		x.change("rm "+name, func(m *model) { m.discard(name) },
			func() error { return durably(x.at(dirOf(name)), func() error { return os.Remove(x.at(name)) }) })
		x.watchTrash()
	}
}

func (x *mixer) removeDir() {
	dir := oneOf(x, x.Dirs, x.sure)
	if dir == "" || len(x.Dirs) < mostDirs-1 {
		return
	}
	x.change("rm -r "+dir, func(m *model) {
		maps.DeleteFunc(m.Trash, func(name string, _ deleted) bool { return dirOf(name) == dir }) // these may come back with it, or not
		for _, name := range in(m.Files, dir) {
			m.discard(name)
		}
		m.Trash[dir] = deleted{Policy: m.Dirs[dir], After: time.Now().UnixNano()}
		delete(m.Dirs, dir)
	}, func() error {
		began := now()
		err := durably(x.at(""), func() error { return os.RemoveAll(x.at(dir)) })
		if err == nil && now()-began >= time.Second {
			return errors.New("too slow to be one run of deletions for certain")
		}
		return err
	})
	x.watchTrash()
}

func (x *mixer) watchTrash() {
	x.do(op{Do: other, Key: x.key(x.name)}, func(*op) error {
		_, err := x.listTrash()
		return err
	})
}

// restorable reports whether a file is in the trash, and its directory is not.
func (x *mixer) restorable(name string) bool {
	_, known := x.Dirs[dirOf(name)]
	return known && x.Trash[name].Listed
}

// restored returns a file as a restore must bring it to a name.
func restored(f file, from, to string) file {
	if f.Inode = unique(); private(from) && !private(to) {
		f.Mode &^= 0o077
	}
	return f
}

func (x *mixer) undelete() {
	x.watchTrash()
	from := oneOf(x, x.Trash, x.restorable)
	if from == "" {
		return
	}
	f, to, user, words := x.Trash[from].File, from, 0, []string{"restore", x.at(from)}
	if elsewhere := x.fresh(2 * mostFiles); elsewhere != "" && x.chance.IntN(2) == 0 {
		to, words = elsewhere, append(words, "--to", x.at(elsewhere))
	} else if !private(from) {
		user = f.UID
	}
	x.change(fmt.Sprint("undelete ", from, " ", to, " as ", user), func(m *model) {
		m.Files[to] = restored(f, from, to)
		delete(m.Trash, from)
	}, func() error { return x.fromTrash(user, words...) })
}

// fromTrash restores. After a shortage, that may bring only a part, or an earlier version.
func (x *mixer) fromTrash(user int, words ...string) error {
	_, err := x.honeyantAs(user, words...)
	if err == nil && x.wasFull() {
		return errors.New("files may have left the trash early")
	}
	return err
}

func (x *mixer) undeleteDir() {
	x.watchTrash()
	dir := oneOf(x, x.Trash, func(name string) bool {
		return name == dirOf(name) && !slices.ContainsFunc(in(x.Trash, name), func(name string) bool { return !x.Trash[name].Listed })
	})
	if dir == "" {
		return
	}
	x.change("undelete "+dir, func(m *model) {
		for _, name := range in(m.Trash, dir) {
			if name == dir {
				m.Dirs[dir] = m.Trash[dir].Policy
			} else {
				m.Files[name] = restored(m.Trash[name].File, name, name)
			}
			delete(m.Trash, name)
		}
	}, func() error { return x.fromTrash(0, "restore", x.at(dir)) })
}

// snapshot makes one, or removes one.
func (x *mixer) snapshot() {
	if len(x.Snapshots) == mostSnapshots {
		name := oneOf(x, x.Snapshots, nil)
		x.change("snapshot rm "+name, func(m *model) { delete(m.Snapshots, name) },
			func() error { return x.honeyant("snapshot", "rm", name, "--yes") })
	} else if name := fmt.Sprint("mixed-", unique()); len(x.Files) > 0 {
		x.change("snapshot "+name, func(m *model) { m.Snapshots[name] = m.clone().tree },
			func() error { return x.honeyant("snapshot", "create", x.at(""), "--name", name) })
	}
}

// restore brings a file from a snapshot, to a new name or over its present version.
func (x *mixer) restore() {
	snapshot := oneOf(x, x.Snapshots, nil)
	from, to := oneOf(x, x.Snapshots[snapshot].Files, nil), x.fresh(2*mostFiles)
	how := []string{"--to", x.at(to)}
	// An interrupted replacement may leave a quota exceeded.
	if _, live := x.Files[from]; live && !limited(from) && x.chance.IntN(2) == 0 {
		to, how = from, []string{"--yes"}
	}
	if from == "" || to == "" {
		return
	}
	f := restored(x.Snapshots[snapshot].Files[from], from, to)
	x.change("restore "+from+"@"+snapshot+" "+to, func(m *model) { m.Files[to] = f },
		func() error { return x.honeyant(append([]string{"restore", x.at(from) + "@" + snapshot}, how...)...) })
}

func (x *mixer) restoreDir() {
	snapshot := oneOf(x, x.Snapshots, nil)
	old := x.Snapshots[snapshot]
	from := oneOf(x, old.Dirs, nil)
	if from == "" || len(x.Dirs) > 2*mostDirs || len(x.Files) >= mostFiles {
		return
	}
	to := freshDir(from)
	x.change("restore "+from+"@"+snapshot+" "+to, func(m *model) {
		m.Dirs[to] = old.Dirs[from]
		for _, name := range in(old.Files, from) {
			if f := old.Files[name]; !m.Linked[f.Inode] {
				m.Files[path.Join(to, path.Base(name))] = restored(f, from, to)
			}
		}
	}, func() error { return x.honeyant("restore", x.at(from)+"@"+snapshot, "--to", x.at(to)) })
}
