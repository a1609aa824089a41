package upgrade_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/internal/released"
)

// An archive testdata/features-*.tar.gz is the directory of an encrypted node that has used what
// its level brought. These lie in it beside the node's own files.
const (
	diskKey     = "test/disk.key"
	recoveryKey = "test/recovery.key"
	objects     = "test/bucket"   // a file for each object
	expected    = "test/expected" // what the released program showed on its mount
)

// bucketAddress is in the machine's own network, so it is the same in every run.
const bucketAddress = "127.0.0.1:9000"

const quotaBytes = 100_000

// featured is a machine with its bucket server.
type featured struct {
	*machine
	s3 *buckettest.Server
}

// newFeatured also prepares so many further machines without a store.
func newFeatured(t *testing.T, program string, clients int) featured {
	// A disk of its own: the cache empties itself on a host that has little room left.
	c := localcluster.New(t, localcluster.Options{Program: program, Machines: 1, Clients: clients, Namespaces: true, DiskMiB: 4096})
	m := featured{c.Machines[0], buckettest.New()}
	t.Setenv("AWS_ACCESS_KEY_ID", buckettest.Credentials.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", buckettest.Credentials.SecretKey)
	l, err := listenIn("/run/netns/"+m.Namespace(), bucketAddress)
	c.Must(err)
	web := &http.Server{Handler: m.s3}
	go web.Serve(l)
	t.Cleanup(func() { web.Close() })
	return m
}

// listenIn listens in another network namespace.
func listenIn(namespace, address string) (l net.Listener, err error) {
	there, err := os.Open(namespace)
	if err != nil {
		return nil, err
	}
	defer there.Close()
	here, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer here.Close()
	runtime.LockOSThread()
	if err = unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err == nil {
		l, err = net.Listen("tcp", address)
		if err := unix.Setns(int(here.Fd()), unix.CLONE_NEWNET); err != nil {
			return nil, err // the thread ends with the test
		}
	}
	runtime.UnlockOSThread()
	return l, err
}

func (m featured) own(name string) string { return filepath.Join(m.Dir, name) }
func (m featured) at(path string) string  { return filepath.Join(m.Mount, path) }

func (m featured) set(key, value string) {
	raw, err := os.ReadFile(m.own("honeyant.toml"))
	m.Colony.Must(err)
	raw = regexp.MustCompile(`(?m)^`+key+` = .*\n`).ReplaceAll(raw, nil)
	m.Colony.Must(os.WriteFile(m.own("honeyant.toml"), fmt.Appendf(nil, "%s = %q\n%s", key, value, raw), 0o644))
}

func (m featured) write(path string, content []byte) {
	m.Colony.T.Helper()
	m.Colony.Must(os.MkdirAll(filepath.Dir(m.at(path)), 0o755))
	f, err := os.Create(m.at(path))
	m.Colony.Must(err)
	_, err = f.Write(content)
	m.Colony.Must(errors.Join(err, f.Sync(), f.Close()))
}

func (m featured) cache() (s api.CacheStatus) { m.JSON(&s, "cache"); return s }

// describe lists the files of the mount and its snapshot, with attributes and content.
func (m featured) describe() string {
	var b strings.Builder
	for _, top := range []string{".", ".snapshots/kept"} {
		m.Colony.Must(filepath.Walk(m.at(top), func(path string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			s := info.Sys().(*syscall.Stat_t)
			fmt.Fprintf(&b, "%s %s %d:%d", strings.TrimPrefix(path, m.Mount), info.Mode(), s.Uid, s.Gid)
			if target, err := os.Readlink(path); err == nil {
				fmt.Fprintf(&b, " -> %s", target)
			}
			if info.Mode().IsRegular() {
				content, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				fmt.Fprintf(&b, " %d names, %d bytes, %x", s.Nlink, len(content), sha256.Sum256(content))
			}
			if value := make([]byte, 64); !strings.HasPrefix(path, m.at("linked")) { // whose times are the server's
				n, _ := unix.Lgetxattr(path, "user.note", value)
				fmt.Fprintf(&b, " %d %q", info.ModTime().UnixNano(), value[:max(n, 0)])
			}
			b.WriteByte('\n')
			return nil
		}))
	}
	return b.String()
}

// TestStoredFeatures serves what released programs have stored, at level 8 and then at the
// newest: an encrypted disk, compression, the trash, a quota, a copy-on-write snapshot, encrypted
// and plain buckets, a linked one, the disk cache and a differential backup. Level 3 adds an owner,
// durable names, a file with two policies, a database and a far copy. Level 4 adds the index of the
// trash, a loss, an inherited far place and a drill. Level 5 adds a conflict, patience, a removed
// client, a longer path in the trash and a snapshot of a path that is not UTF-8. Level 6 adds lazy
// names, a user, a link, a site and a service. Level 7 adds two applications with their releases, a
// job, a link that follows its folder, and a user who is kept to one site. Level 8 adds an
// application with paths of data and of code, an exclusion and a .env file.
func TestStoredFeatures(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds the program: make suite NAME=upgrade")
	}
	archives, err := filepath.Glob("testdata/features-*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			m := newFeatured(t, present(t), 0)
			unpack(t, archive, m.Dir)
			checkFeatures(t, m)
			if archive >= "testdata/features-3" {
				checkThirdLevel(t, m)
			}
			if archive >= "testdata/features-4" {
				checkFourthLevel(t, m)
			}
			if archive >= "testdata/features-5" {
				checkFifthLevel(t, m)
			}
			if archive >= "testdata/features-6" {
				checkSixthLevel(t, m)
			}
			if archive >= "testdata/features-7" {
				checkSeventhLevel(t, m)
			}
			if archive >= "testdata/features-8" {
				checkEighthLevel(t, m)
			}
		})
	}
}

func checkFeatures(t *testing.T, m featured) {
	c, bucket := m.Colony, os.DirFS(m.own(objects))
	c.Must(fs.WalkDir(bucket, ".", func(key string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			var data []byte
			data, err = fs.ReadFile(bucket, key)
			m.s3.Put(key, data)
		}
		return err
	}))
	m.set("key_file", m.own(diskKey))
	m.set("backup_every", "1h")
	for _, from := range [][]string{nil, {"--from", "s3://test/sealed", "--endpoint", "http://" + bucketAddress, "--recovery-key", "@" + m.own(recoveryKey)}} {
		var found []api.BackupFound
		m.JSON(&found, append([]string{"backup", "find"}, from...)...)
		unverified := slices.ContainsFunc(found, func(f api.BackupFound) bool { return !f.Verified })
		isBase := func(f api.BackupFound) bool { return f.Bytes/4 >= found[0].Bytes } // of the newest
		if unverified || !slices.ContainsFunc(found, isBase) {
			t.Errorf("backup find %s has no verified differential backup: %+v", from, found)
		}
	}

	m.Start()
	m.OK("mount", m.Mount)
	_, err := os.ReadFile(m.at("sealed/cached"))
	if s := m.cache(); err != nil || s.HitBytes == 0 || s.MissBytes > 0 || s.DamagedFrames > 0 {
		t.Errorf("a cached file: %v, %+v", err, s)
	}
	m.OK("cache", "clear")
	want, err := os.ReadFile(m.own(expected))
	c.Must(err)
	same := func(when string, adjust func(string) string) {
		got, want := adjust(m.describe()), adjust(string(want))
		for line := range strings.Lines(want) {
			if !strings.Contains(got, line) {
				t.Errorf("%s, the mount lacks %s", when, line)
			}
		}
		if t.Failed() || len(got) != len(want) {
			t.Fatalf("%s, the mount has:\n%s", when, got)
		}
		m.OK("fsck")
	}
	same("at level 8", strings.Clone)
	if bytes.Contains(want, []byte("\n/apps ")) { // the conversion may make a release
		playGateway(m)
	}
	finish(m.machine)
	m.Stop()
	m.Start()
	m.OK("mount", "--wait", m.Mount)
	same("at the newest level", withoutConverted)

	m.OK("restore", m.at("deleted"))
	if got, err := os.ReadFile(m.at("deleted/deep/file")); err != nil || !bytes.Equal(got, contentOf("deleted", 30_000)) {
		t.Errorf("a file from the trash: %d bytes, %v", len(got), err)
	}
	if err := os.WriteFile(m.at("limited/more"), make([]byte, quotaBytes/2), 0o644); !errors.Is(err, unix.EDQUOT) {
		t.Errorf("a write beyond the quota: %v", err)
	}
	m.write("limited/more", make([]byte, quotaBytes/10))
	var refused error
	for n := 0; refused == nil && n*4000 < quotaBytes/2; n++ {
		refused = unix.Setxattr(m.at("limited/file"), fmt.Sprint("user.", n), make([]byte, 4000), 0)
	}
	if !errors.Is(refused, unix.EDQUOT) {
		t.Errorf("extended attributes beyond the quota: %v", refused)
	}
	m.write("sealed/new", contentOf("new", 30_000)) // the bucket's credentials still work
	m.OK("snapshot", "rm", "kept", "--yes")
	backUp(m)
	m.OK("fsck")
}

// converted matches what the conversion changes in a description, apart from its groups.
var converted = []*regexp.Regexp{
	regexp.MustCompile(`(?m)^((?:|/apps/\.releases(?:/\w+)?|/apps/wiki) d\S+ \S+) \d+`), // it writes there
	regexp.MustCompile(`(?m)^(/(?:cache|drive) d)\S+`),                                  // it closes these
	regexp.MustCompile(`(?m)^(/apps/www\S* \S+) \S+`),                                   // they get a user
	regexp.MustCompile(`(?m)^()/apps/\.releases/\w+/brought .*\n`),
	// A new release seals the .env. checkEighthLevel reads it.
	regexp.MustCompile(`(?m)^()/apps/(?:wiki/\.env|wiki/\.release|\.releases/wiki/\w{64}) .*\n`),
}

func withoutConverted(description string) string {
	for _, part := range converted {
		description = part.ReplaceAllString(description, "$1")
	}
	return description
}

// TestMakeStoredFeatures writes an archive with the program of a released commit:
// make suite NAME=stored.
func TestMakeStoredFeatures(t *testing.T) {
	name, commit, asked := strings.Cut(os.Getenv("HONEYANT_STORED"), "=")
	if !asked || name == "1" {
		t.Skip("make suite NAME=stored says what to make, from level 2 on")
	}
	m := newFeatured(t, released.Program(t, commit), 1)
	c, key := m.Colony, filepath.Join(t.TempDir(), "key")
	m.OK("key", "create", key)
	m.OK("init", "--name", m.Name, "--listen", m.Address, "--advertise", m.Address, "--capacity", "1GiB", "--memory", "96MiB", "--key-file", key)
	m.set("backup_every", "1m")
	m.set("cache", "64MiB")
	if name >= "3" {
		m.set("far_every", "10s")
	}
	m.Start()
	m.OK("mount", m.Mount)
	useFeatures(m)
	if name >= "3" {
		useThirdLevel(m)
	}
	if name >= "4" {
		useFourthLevel(m)
	}
	if name >= "5" {
		useFifthLevel(m)
	}
	if name >= "6" {
		useSixthLevel(m)
	}
	if name >= "7" {
		useSeventhLevel(m)
	}
	if name >= "8" {
		useEighthLevel(m)
	}

	var full, backups []api.BackupStatus
	backUp(m)
	m.JSON(&full, "backup", "ls")
	m.write("later", []byte("only in the differential backup"))
	c.Until(patience, "a differential backup", func() bool {
		m.JSON(&backups, "backup", "ls")
		return backups[0].Number > full[0].Number && backups[0].Bytes < full[0].Bytes/4
	})
	m.OK("umount", m.Mount) // so that reads miss the kernel's pages
	m.Stop()
	m.Start()
	m.OK("mount", m.Mount)
	files := map[string]string{expected: m.describe(), recoveryKey: regexp.MustCompile(`hrk1-\S+`).FindString(m.OK("store", "key").Out)}
	c.Until(patience, "the cache to be written", func() bool { return m.cache().UsedBytes > 0 })
	m.OK("upgrade", "--hold")
	m.OK("umount", m.Mount)
	m.Stop()

	secret, err := os.ReadFile(key)
	c.Must(err)
	files[diskKey] = string(secret)
	for _, key := range m.s3.Keys("") {
		data, _ := m.s3.Get(key)
		files[objects+"/"+key] = string(data)
	}
	for name, content := range files {
		c.Must(errors.Join(os.MkdirAll(filepath.Dir(m.own(name)), 0o700), os.WriteFile(m.own(name), []byte(content), 0o600)))
	}
	pack(t, m.Dir, "testdata/features-"+name+".tar.gz")
}

func useFeatures(m featured) {
	c, endpoint := m.Colony, "--endpoint=http://"+bucketAddress
	for name, encryption := range map[string]string{"sealed": "--no-encryption=false", "plain": "--no-encryption"} {
		m.OK("store", "add", "s3://test/"+name, "--name", name, endpoint, encryption)
		c.Must(os.Mkdir(m.at(name), 0o755))
		m.OK("policy", "set", m.at(name), "placement=pinned:"+name)
		m.write(name+"/cached", contentOf(name, 70_000)) // two frames
	}
	m.s3.Put("foreign/dir/object", contentOf("foreign", 5_000))
	m.OK("volume", "link", "s3://test/foreign", m.at("linked"), endpoint)

	before := storeBytes(m)
	m.write("tree/compressed", contentOf("compressed", 2<<20))
	if used := storeBytes(m) - before; used > 1<<20 {
		c.T.Fatalf("2 MiB that repeat take %d bytes: they are not compressed", used)
	}
	m.write("tree/changed", contentOf("old", 20_000))
	m.write("tree/removed", []byte("only in the snapshot"))
	c.Must(errors.Join(os.Link(m.at("tree/changed"), m.at("tree/link")), os.Symlink("changed", m.at("tree/symlink")),
		os.Truncate(m.at("tree/changed"), 1<<20), unix.Setxattr(m.at("tree/changed"), "user.note", []byte("noted"), 0),
		os.Chown(m.at("tree/changed"), 1000, 100), os.Chmod(m.at("tree/changed"), 0o640)))
	m.OK("snapshot", "create", m.at("tree"), "--name", "kept")
	m.write("tree/changed", contentOf("new", 30_000))
	c.Must(os.Remove(m.at("tree/removed")))

	m.OK("policy", "set", m.Mount, "trash=3650d") // as long as the certificates last
	m.write("deleted/deep/file", contentOf("deleted", 30_000))
	c.Must(os.RemoveAll(m.at("deleted")))
	m.write("limited/file", contentOf("limited", quotaBytes*3/4))
	m.OK("quota", "set", m.at("limited"), fmt.Sprint(quotaBytes, "B"), "10files")

	// A backup is a base from 256 KiB on, compressed.
	noise := rand.NewChaCha8([32]byte{})
	for n := range 68 {
		content := make([]byte, 4000)
		noise.Read(content)
		m.write(fmt.Sprint("inline/", n), content)
	}
}

// storeBytes counts the bytes of the store's segments that are not zero.
func storeBytes(m featured) (sum int) {
	paths, err := filepath.Glob(m.own("store/*.seg"))
	m.Colony.Must(err)
	for _, path := range paths {
		raw, err := os.ReadFile(path)
		m.Colony.Must(err)
		sum += len(raw) - bytes.Count(raw, []byte{0})
	}
	return sum
}

// backUp makes a backup of the metadata. The command also fails for a far copy that lags.
func backUp(m featured) {
	r, err := m.Call(localcluster.CallLimit, "backup", "now")
	if err != nil || r.Code != 0 && !strings.Contains(r.Errs, "the backup is made") {
		m.Colony.T.Fatalf("backup now: %v: %s%s", err, r.Out, r.Errs)
	}
}
