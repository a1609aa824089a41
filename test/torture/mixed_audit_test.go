package torture

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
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
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/meta/record"
)

// Work in the background has no promised time. An audit asks for its result so many times, with a
// pause in between.
const (
	patience = 450
	pause    = 300 * time.Millisecond
)

func (p *program) ask(command string, params, result any) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return api.NewClient(p.NodeDir).Call(ctx, command, params, result)
}

// honeyantAs runs a command as a user, who may be unable to reach the program by its path.
func (p *program) honeyantAs(user int, args ...string) (string, error) {
	program, err := os.Open(p.Honeyant)
	if err != nil {
		return "", err
	}
	defer program.Close()
	cmd := exec.Command("/proc/self/fd/3", append(args, "--dir", p.NodeDir)...)
	cmd.Dir, cmd.ExtraFiles = "/", []*os.File{program}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(user), Gid: uint32(user)}}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %.500s", err, out)
	}
	return string(out), err
}

// asStranger looks at the mount with the stranger's rights. Only this thread has them.
func (p *program) asStranger(look func(fs.FS) error) error {
	mount, err := os.OpenRoot(p.Mount)
	if err != nil {
		return err
	}
	defer mount.Close()
	defer unix.Setfsuid(0)
	defer unix.Setfsgid(0)
	if err := errors.Join(unix.Setfsgid(stranger), unix.Setfsuid(stranger)); err != nil {
		return err
	}
	return look(mount.FS())
}

// claimedVersion returns the version with which a file begins.
func claimedVersion(mount fs.FS, name string) (version int64, err error) {
	f, err := mount.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	err = binary.Read(io.LimitReader(f, 8), binary.LittleEndian, &version)
	return version, err
}

// checkFile checks a file's bytes, owner, mode and ACL, and whether the stranger can read it.
func (p *program) checkFile(top, name string, want file) {
	p.do(op{Do: other, Key: path.Join(top, name)}, func(o *op) error {
		switch version, err := readVersion(p.path(o.Key)); {
		case err != nil:
			return err
		case version != want.Version:
			return violated("it has version %d, not %d (0: no file)", version, want.Version)
		}
		info, err := os.Stat(p.path(o.Key))
		if err != nil {
			return err
		}
		if uid := int(info.Sys().(*syscall.Stat_t).Uid); info.Mode() != want.Mode || uid != want.UID {
			return violated("it has %s of user %d, not %s of user %d", info.Mode(), uid, want.Mode, want.UID)
		}
		list := make([]byte, 256)
		n, err := unix.Getxattr(p.path(o.Key), record.XattrAccess, list)
		if err != nil && !errors.Is(err, unix.ENODATA) {
			return err
		}
		if list = list[:max(n, 0)]; !slices.Equal(list, want.acl()) {
			return violated("it has the ACL %x, not %x", list, want.acl())
		}
		return p.asStranger(func(mount fs.FS) error {
			_, err := claimedVersion(mount, o.Key)
			if err != nil && !errors.Is(err, syscall.EACCES) {
				return err
			}
			if (err == nil) != want.public(name) {
				return violated("the stranger may read it: %t, but gets the error %v", want.public(name), err)
			}
			return nil
		})
	})
}

// pry asks for the trash as the stranger, who may neither see nor restore anything there.
func (x *mixer) pry() {
	name := oneOf(x, x.Trash, x.restorable)
	if name == "" {
		return
	}
	x.do(op{Do: other, Key: x.key(x.name, name)}, func(*op) error {
		if out, err := x.honeyantAs(stranger, "trash", "ls", "--json"); err == nil && strings.Contains(out, x.key(x.name)) {
			return violated("the stranger sees the trash: %.500s", out)
		}
		if out, err := x.honeyantAs(stranger, "restore", x.at(name)); err == nil {
			return violated("the stranger has restored it: %.500s", out)
		}
		return nil
	})
}

// checkSecrets reads all that the stranger can reach, also what failed changes have left.
func (x *mixer) checkSecrets(top string) {
	x.do(op{Do: other, Key: top}, func(*op) error {
		return x.asStranger(func(mount fs.FS) error {
			return fs.WalkDir(mount, top, func(name string, e fs.DirEntry, err error) error {
				if err != nil || e.IsDir() {
					return nil
				}
				if version, _ := claimedVersion(mount, name); x.Secret[version] {
					return violated("the stranger reads the private version %d in %s", version, name)
				}
				return nil
			})
		})
	})
}

// checkAstray demands that a failed rename has lost no file. It may take effect meanwhile, so the
// old names come first.
func (x *mixer) checkAstray(version int64, names []string) {
	x.do(op{Do: other, Key: x.key(x.name)}, func(*op) error {
		for _, name := range names {
			if found, err := readVersion(x.at(name)); err != nil || found == version {
				return err
			}
		}
		return violated("version %d is in none of %s", version, names)
	})
}

func auditMixed(p *program) {
	for _, name := range p.Machines {
		x := p.mixer(name)
		trees := map[string]tree{x.key(name): x.tree}
		for snapshot, t := range x.Snapshots {
			trees[path.Join(honeyant.SnapshotDir, snapshot, x.key(name))] = t
		}
		for top, t := range trees {
			for name, f := range t.Files {
				x.checkFile(top, name, f)
			}
			x.checkSecrets(top)
		}
		x.checkSecrets(".trash")
		for version, names := range x.Astray {
			x.checkAstray(version, names)
		}
	}
}

// eventually demands that a check passes sooner or later.
func (x *mixer) eventually(name string, check func(attempt int) error) {
	x.do(op{Do: other, Key: x.key(x.name, name)}, func(*op) error {
		for attempt := 0; ; attempt++ {
			err := check(attempt)
			if _, broken := errors.AsType[violation](err); err == nil || broken || attempt == patience {
				return err
			}
			fmt.Println(now(), x.name, name, err)
			time.Sleep(pause)
		}
	})
}

func auditSettled(p *program) {
	p.honeyant("worker", "pace", "balance", "100%") // if it fails, copies only move more slowly
	defer p.honeyant("worker", "pace", "balance", "auto")
	restorer := p.anyMachine()
	for _, name := range p.Machines {
		x := p.mixer(name)
		if !p.wasFull() { // else the trash has given way
			x.eventually("", func(int) error { return x.checkTrash() })
		}
		for dir := range x.Dirs {
			if limited(dir) {
				x.eventually(dir, func(int) error { return x.checkQuota(dir) })
			}
		}
		for name := range x.Files {
			x.eventually(name, func(attempt int) error { return x.checkCopies(name, attempt) })
		}
		if name == restorer {
			x.checkRestores()
		}
	}
}

// listTrash notes which deletions have arrived in the trash, and returns those that are not there.
func (x *mixer) listTrash() (absent []string, _ error) {
	var listing handlers.TrashReply
	if err := x.ask("trash.ls", handlers.TrashRequest{Path: x.at(""), Limit: 1000}, &listing); err != nil {
		return nil, err
	}
	for name, d := range x.Trash {
		if slices.ContainsFunc(listing.Entries, func(e trash.Entry) bool {
			return e.Path == "/"+x.key(x.name, name) && e.Deleted.UnixNano() >= d.After
		}) {
			d.Listed = true
			x.Trash[name] = d
		} else if int(listing.Files) == len(listing.Entries) {
			absent = append(absent, name)
		}
	}
	x.become(x.model)
	return absent, nil
}

func (x *mixer) checkTrash() error {
	absent, err := x.listTrash()
	for _, name := range absent {
		if x.Trash[name].Listed || x.Unbroken {
			return fmt.Errorf("the trash lacks %s %+v", name, x.Trash[name])
		}
	}
	return err
}

// checkQuota compares a quota with what its directory shows. A deleted file still counts while a
// daemon that has died may have it open.
func (x *mixer) checkQuota(dir string) error {
	var bytes int64
	seen := map[uint64]bool{}
	err := filepath.Walk(x.at(dir), func(at string, info fs.FileInfo, err error) error {
		if err != nil || at == x.at(dir) {
			return err
		}
		if inode := info.Sys().(*syscall.Stat_t).Ino; !seen[inode] {
			if seen[inode] = true; info.Mode().IsRegular() {
				bytes += info.Size()
			}
		}
		return nil
	})
	var quotas []api.QuotaStatus
	if err = cmp.Or(err, x.ask("quota.ls", api.PathRequest{Path: x.at(dir)}, &quotas)); err != nil {
		return err
	}
	if len(quotas) == 1 && quotas[0].LimitBytes == mixedQuota && bytes <= mixedQuota {
		q, files := quotas[0], int64(len(seen))
		if q.UsedBytes == bytes && q.UsedFiles == files || !x.Unbroken && q.UsedBytes >= bytes && q.UsedFiles >= files {
			return nil
		}
	}
	return fmt.Errorf("it shows %d bytes in %d files, but its quotas are %+v", bytes, len(seen), quotas)
}

// checkCopies demands that each chunk of a file has what the directory of this name asks for.
func (x *mixer) checkCopies(name string, attempt int) error {
	if attempt == patience/3 { // a change of policy ends the healer's rest, which can take five minutes
		x.applyPolicy(rescued, policy{Copies: 2})
		x.applyPolicy(rescued, policy{})
	}
	p, known := x.Dirs[dirOf(name)]
	if !known {
		return nil
	}
	need := cmp.Or(p.Copies, 2)
	if p.Bucket {
		need--
	}
	var why api.WhyReport
	err := x.ask("why", api.PathRequest{Path: x.at(name)}, &why)
	for _, c := range why.Chunks {
		on := map[string]bool{}
		for _, r := range c.Replicas {
			if r.State == "ok" {
				on[r.Node] = true
			}
		}
		inBucket := on["bucket"]
		if delete(on, "bucket"); len(on) < min(need, x.Living) && !(p.Tier && inBucket) || p.Bucket && !inBucket {
			return fmt.Errorf("its directory asks for %+v, but a chunk is on %+v (%s)", p, c.Replicas, why.Policy)
		}
	}
	return err
}

// checkRestores demands that restores work at all, also for a file's owner: during a round, they
// may fail.
func (x *mixer) checkRestores() {
	for _, closed := range []bool{false, true} {
		name := oneOf(x, x.Trash, func(name string) bool { return x.restorable(name) && private(name) == closed })
		if name == "" || x.wasFull() {
			continue
		}
		f := x.Trash[name].File
		delete(x.Trash, name)
		x.become(x.model)
		if closed {
			x.rescue(name, f, 0)
		} else {
			x.rescue(name, f, f.UID)
		}
	}
	snapshot := oneOf(x, x.Snapshots, nil)
	if name := oneOf(x, x.Snapshots[snapshot].Files, nil); name != "" {
		x.rescue(name+"@"+snapshot, x.Snapshots[snapshot].Files[name], 0)
	}
}

// rescue restores a file. An attempt that fails, as when the leader changes, may have done so.
func (x *mixer) rescue(from string, f file, user int) {
	to := fmt.Sprint(rescued, "/", unique())
	x.eventually(from, func(int) (err error) {
		if !exists(x.at(to)) {
			_, err = x.honeyantAs(user, "restore", x.at(from), "--to", x.at(to))
		}
		return err
	})
	x.checkFile(x.key(x.name), to, restored(f, from, to))
}
