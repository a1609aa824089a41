package nfs

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestKernelClient(t *testing.T) {
	l := newLab(t).boot()
	t.Run("files", l.files)
	t.Run("options", l.options)
	t.Run("printed command", l.printedCommand)
	t.Run("pipes", l.pipes)
	t.Run("acl", l.acl)
	t.Run("locks", l.locks)
	t.Run("delegations", l.delegations)
	t.Run("posix", l.posix)
	t.Run("fsx", l.fsx)
	t.Run("git and cc", l.gitAndCompiler)
	t.Run("sqlite", l.sqlite)
	t.Run("version 4.0", l.version40)
	t.Run("restart", l.restart)
	t.Run("fail-over", l.failOver)
}

func (l *lab) files(t *testing.T) {
	const sums = "md5sum big clone 写真 $'\\xff' ._big .DS_Store"
	want := l.guest.sh(t, `mkdir nfs/f; cd nfs/f; head -c 5000001 /dev/urandom >big; cp --reflink=always big clone
		for f in 写真 $'\xff' ._big .DS_Store; do echo $f >$f; done; `+sums)
	equal(t, "on another node", l.host.sh(t, "cd m2/f; "+sums), want)
	want = l.host.sh(t, "cd m2/f; echo new | dd of=big conv=notrunc status=none; mkdir many; seq -f many/%%g 600 | xargs touch; "+sums)
	equal(t, "after a change elsewhere", l.guest.sh(t, "cd nfs/f; "+sums), want)
	l.mount(t, "/f", "old", "vers=4.1,rsize=32768,wsize=32768") // the sizes of macOS
	equal(t, "over 4.1", l.guest.sh(t, "cd old; "+sums), want)
	equal(t, "entries", l.guest.sh(t, "ls -U old/many | wc -l"), "600")
}

func (l *lab) options(t *testing.T) {
	l.host.sh(t, "mkdir -p m1/o/ro m1/o/rw m1/o/hidden; chmod 777 m1/o/*; echo x >m1/o/rw/secret; chmod 600 m1/o/rw/secret")
	l.export(t, 2, "m2/o/ro --read-only --listen :2050")
	l.export(t, 2, "m2/o/rw --share-modes --listen :2050")
	t.Cleanup(func() { l.host.sh(t, "honeyant export rm m2/o/ro --dir n2; honeyant export rm m2/o/rw --dir n2") })
	l.mount(t, "/", "o", "vers=4.2,port=2050")
	equal(t, "the way to the exports", l.guest.sh(t, "echo o/*/*"), "o/o/ro o/o/rw")
	l.guest.fails(t, "Read-only", "touch o/o/ro/x")
	l.guest.fails(t, "Permission denied", "cat o/o/rw/secret")
	equal(t, "root's file", l.guest.sh(t, "touch o/o/rw/x; stat -c %%u o/o/rw/x"), "65534")
}

func (l *lab) printedCommand(t *testing.T) {
	need(t, "mount.nfs4")
	l.host.sh(t, `mkdir "m1/it's a \$dir"; cd m1/it*dir; echo found >x`)
	l.export(t, 1, "m1/it*dir")
	out := l.host.sh(t, "honeyant status --dir n1 | grep Linux | tail -1 || true")
	_, command, _ := strings.Cut(out, "sudo ")
	equal(t, command, l.guest.sh(t, "%s; cat /mnt/x; umount -i /mnt", command), "found")
}

// pipes opens special files that the client has not looked up.
func (l *lab) pipes(t *testing.T) {
	for _, version := range []string{"4.0", "4.1", "4.2"} {
		l.host.sh(t, "mkdir m1/pipes%s; cd m1/pipes%[1]s; mkfifo pipe; mknod zero c 1 5; mknod null c 1 3", version)
		l.mount(t, "/pipes"+version, "pipes"+version, "vers="+version)
		got := l.guest.sh(t, "cd pipes%s; exec 3<>pipe; echo through >&3; head -1 <&3; head -c 3 zero | wc -c; echo gone >null", version)
		equal(t, "over "+version, got, "through\n3")
	}
}

func (l *lab) acl(t *testing.T) {
	long(t)
	need(t, "setfacl", "nfs4_setfacl", "setpriv")
	read := func(uid int) string {
		return fmt.Sprintf("setpriv --reuid %d --regid 9 --clear-groups cat nfs/acl", uid)
	}
	l.host.sh(t, "echo x >m2/acl; chmod 600 m2/acl; setfacl -m u:1001:r m2/acl")
	equal(t, "the named user", l.guest.sh(t, "%s", read(1001)), "x")
	l.guest.fails(t, "Permission denied", read(1002))
	l.guest.sh(t, "nfs4_setfacl -a A::1002:RW nfs/acl; %s", read(1002))
	equal(t, "on a mount", l.host.sh(t, "getfacl -cn m2/acl | xargs"), "user::rw- user:1001:r-- user:1002:rw- group::--- mask::rw- other::---")
}

// calls returns how often the client has sent an operation.
func (l *lab) calls(t *testing.T, op string) string {
	return l.guest.sh(t, `awk '$1 == "%s:" { n += $2 } END { print n }' /proc/self/mountstats`, op)
}

func (l *lab) locks(t *testing.T) {
	l.guest.sh(t, "touch nfs/lock")
	for _, mount := range []string{"m1/lock", "m2/lock"} {
		l.guest.lock(t, "nfs/lock", 0, true)
		l.host.lock(t, mount, 9, false)
		l.host.lock(t, mount, 10, true)
		l.guest.lock(t, "nfs/lock", 19, false)
		before := l.calls(t, "LOCK")
		waiting := l.guest.Go("Agent.Lock", LockRequest{Path: "/tmp/nfs/lock", Start: 10, Wait: true}, new(bool), nil)
		eventually(t, "the client asks", func() bool { return l.calls(t, "LOCK") != before })
		l.host.unlock(t, mount)
		select {
		case <-waiting.Done:
			must(t, waiting.Error)
		case <-time.After(20 * time.Second): // it asks again by itself after 30 s
			t.Fatal("the client was not told that the lock is free")
		}
		l.guest.unlock(t, "nfs/lock")
	}
}

func (l *lab) delegations(t *testing.T) {
	for _, mount := range []string{"m1", "m2"} {
		var name string
		eventually(t, "a file is read without an OPEN", func() bool {
			name = fmt.Sprint("d", time.Now().UnixNano()) // a lease may lapse on a busy machine
			l.guest.sh(t, "echo old >nfs/%s; chmod 444 nfs/%[1]s; cat nfs/%[1]s", name)
			before := l.calls(t, "OPEN") + l.calls(t, "OPEN_NOATTR")
			l.guest.sh(t, "cat nfs/%s nfs/%[1]s", name)
			return l.calls(t, "OPEN")+l.calls(t, "OPEN_NOATTR") == before
		})
		began := time.Now()
		l.host.sh(t, "echo new >%s/%s", mount, name)
		t.Logf("the write on %s took %v", mount, time.Since(began))
		equal(t, "after the recall", l.guest.sh(t, "cat nfs/%s", name), "new")
	}
}

func (l *lab) posix(t *testing.T) {
	groups := "''"
	if testing.Short() {
		groups = "open/ xattr/ utimens/who mmap/ setid/"
	}
	l.guest.sh(t, "mkdir nfs/p")
	l.mount(t, "/p", "p", "vers=4.2,nosharecache,actimeo=0")
	out := l.guest.sh(t, "for g in %s; do HONEYANT_POSIX_ONLY=$g HONEYANT_POSIX_DIR=/tmp/p HONEYANT_POSIX_MOUNT=nfs posix.test -test.v | grep -v ^===; done", groups)
	t.Logf("%d cases passed, %d skipped", strings.Count(out, "        --- PASS"), strings.Count(out, "        --- SKIP"))
}

func (l *lab) fsx(t *testing.T) {
	ops := 3000
	if testing.Short() {
		ops = 100
	}
	l.guest.sh(t, "mkdir nfs/x")
	l.export(t, 3, "m3/x --no-root-squash --delegate-all --listen :2051")
	l.mount(t, "/x", "x", "vers=4.2,port=2051")
	l.guest.sh(t, "HONEYANT_FSX_DIRS=/tmp/nfs/x:/tmp/x HONEYANT_FSX_OPS=%d fsx.test -test.run 'TestFSX$'", ops)
}

func (l *lab) gitAndCompiler(t *testing.T) {
	long(t)
	need(t, "git", "cc")
	equal(t, "the program", l.guest.sh(t, `git init -q nfs/origin; cd nfs/origin; cp -r %s/../filesystem/vfs .
		echo 'int puts(const char *); int main(void) { return puts("built") < 0; }' >main.c
		git add .; git -c user.name=a -c user.email=a@example.org commit -qm files; git gc -q
		git clone -q . ../clone; cd ../clone; cc -c main.c; cc main.o; ./a.out; rm a.out main.o`, l.bin), "built")
	equal(t, "the clone on another node", l.host.sh(t, "cd m3/clone; git fsck --no-progress; git status --porcelain"), "")
}

func (l *lab) sqlite(t *testing.T) {
	long(t)
	need(t, "sqlite3")
	l.guest.sh(t, "mkdir nfs/s; sqlite3 nfs/s/db 'create table t (n); insert into t values (0)'")
	const count = "for i in $(seq 100); do echo 'begin immediate; update t set n = n + 1; commit;'; echo .shell sleep 0.01; done | sqlite3 -bail -cmd '.timeout 120000' "
	wait := l.guest.background(t, count+"nfs/s/db")
	l.host.sh(t, count+"m2/s/db")
	wait()
	equal(t, "the database", l.guest.sh(t, "sqlite3 nfs/s/db 'pragma integrity_check; select n from t'"), "ok\n200")
}

// version40 mounts as macOS up to 15 does.
func (l *lab) version40(t *testing.T) {
	l.guest.sh(t, "mkdir nfs/40")
	l.mount(t, "/40", "v40", "vers=4.0,actimeo=0")
	want := l.guest.sh(t, "cd v40; head -c 2000001 /dev/urandom >a; mv a 写真; chown 501:20 写真; md5sum *; stat -c %%u:%%g *")
	equal(t, "on another node", l.host.sh(t, "cd m2/40; md5sum *; stat -c %%u:%%g *"), want)
	l.host.lock(t, "m2/40/写真", 10, true)
	l.guest.lock(t, "v40/写真", 19, false)
	l.guest.lock(t, "v40/写真", 0, true)
	l.host.lock(t, "m2/40/写真", 9, false)
	l.guest.unlock(t, "v40/写真")
	l.host.lock(t, "m2/40/写真", 9, true)
	l.host.unlock(t, "m2/40/写真")
	// ALLOCATE and DEALLOCATE came with version 4.2, so no such call can clear a setuid bit.
	for _, flag := range []string{"", "--punch-hole"} {
		l.guest.fails(t, "supported", "fallocate "+flag+" -l 8192 v40/写真")
	}
	if testing.Short() {
		return
	}
	l.guest.sh(t, "mkdir v40/p v40/x; HONEYANT_POSIX_DIR=/tmp/v40/p HONEYANT_POSIX_MOUNT=nfs posix.test -test.skip 'Posix/setid/(fallocate|punch)'")
	l.guest.sh(t, "HONEYANT_FSX_DIRS=/tmp/v40/x:/tmp/nfs/40/x HONEYANT_FSX_OPS=1000 fsx.test -test.run 'TestFSX$'")
}

// interrupt calls outage while the client writes and holds a lock, over NFS 4.2 and over 4.0. The
// client must notice nothing.
func (l *lab) interrupt(t *testing.T, dir string, outage func()) {
	l.mount(t, "/", "v40"+dir, "vers=4.0")
	var checks []func()
	for _, mount := range []string{"nfs", "v40" + dir} {
		checks = append(checks, l.keepWriting(t, mount, dir+"-"+mount))
	}
	outage()
	for _, check := range checks {
		check()
	}
}

// keepWriting returns the function that stops it and checks the files and the lock.
func (l *lab) keepWriting(t *testing.T, mount, dir string) func() {
	at := mount + "/" + dir
	want := l.guest.sh(t, "mkdir %s; touch %[1]s/lock; : >%s.synced; head -c 3000000 /dev/urandom | tee %[2]s.data | md5sum | cut -c-32", at, dir)
	l.guest.lock(t, at+"/lock", 0, true)
	wait := l.guest.background(t, fmt.Sprintf("for i in $(seq 200); do dd if=%s.data of=%s/f$i bs=1M conv=fsync; echo f$i >>%[1]s.synced; [ ! -e %[1]s.stop ] || break; done", dir, at))
	l.guest.sh(t, "until grep -q f2 %s.synced; do sleep 0.02; done", dir)
	return func() {
		l.guest.sh(t, "touch %s.stop %s/after", dir, at)
		wait()
		equal(t, "all synced files", l.host.sh(t, "cd m3/%s; md5sum %s | cut -c-32 | uniq", dir, l.guest.sh(t, "xargs <%s.synced", dir)), want)
		l.host.lock(t, "m3/"+dir+"/lock", 0, false)
		l.guest.unlock(t, at+"/lock")
		l.host.lock(t, "m3/"+dir+"/lock", 0, true)
		l.host.unlock(t, "m3/"+dir+"/lock")
	}
}

func (l *lab) restart(t *testing.T) {
	signals := []syscall.Signal{syscall.SIGKILL, syscall.SIGHUP, syscall.SIGTERM}
	if testing.Short() {
		signals = signals[:1]
	}
	for _, signal := range signals {
		l.interrupt(t, signal.String(), func() {
			l.stop(signal)
			l.host.lock(t, "m3/"+signal.String()+"-nfs/lock", 0, false)
			l.serve(t)
		})
	}
}

// failOver lets node 2 take the address of node 1, whose memory is lost.
func (l *lab) failOver(t *testing.T) {
	long(t)
	l.interrupt(t, "moved", func() {
		l.stop(syscall.SIGKILL)
		for range 8 { // for longer than the leader waits for a silent node
			l.host.lock(t, "m3/moved-nfs/lock", 0, false)
			l.host.sh(t, "sleep 1")
		}
		l.export(t, 2, "m2 --no-root-squash")
	})
	l.serve(t) // to end its mount
}
