package extract

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/transfer"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// past is a volume with its chunks in memory.
type past struct {
	*testing.T
	bare   *metatest.Bare
	chunks map[honeyant.ChunkID][]byte
	faults map[honeyant.ChunkID]error
	reads  atomic.Int64
	made   time.Time
}

func newPast(t *testing.T) *past {
	t.Setenv("TMPDIR", t.TempDir())
	return &past{T: t, bare: metatest.NewBare(t, nil), chunks: map[honeyant.ChunkID][]byte{}, faults: map[honeyant.ChunkID]error{}}
}

func (p *past) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *past) do(op meta.Op) meta.Reply {
	p.Helper()
	reply, err := p.bare.Do(op)
	p.must(err)
	return reply
}

// owner is whom the test may give files to.
func owner() uint32 {
	if os.Geteuid() == 0 {
		return 4711
	}
	return uint32(os.Geteuid())
}

func (p *past) make(dir honeyant.Ino, name string, mode uint32) honeyant.Ino {
	op := &meta.Make{Volume: volume, Parent: dir, Name: name, Mode: mode, UID: owner(), GID: uint32(os.Getegid())}
	return p.do(op).(*meta.EntryReply).Attr.Ino
}

func (p *past) file(dir honeyant.Ino, name, content string) honeyant.Ino {
	ino := p.make(dir, name, honeyant.ModeFile|0o644)
	p.do(&meta.Commit{Volume: volume, Ino: ino, Extents: []honeyant.Extent{{Length: uint32(len(content)), Inline: []byte(content)}}})
	return ino
}

// write puts data at each of the offsets, in equal pieces of one new chunk.
func (p *past) write(ino honeyant.Ino, data []byte, offsets ...uint64) honeyant.ChunkID {
	id := honeyant.NewChunkID(1, 1, uint64(len(p.chunks)+1))
	p.chunks[id] = data
	ref := honeyant.ChunkRef{ID: id, Sum: honeyant.ChunkSum{Length: uint32(len(data))}, Replicas: p.bare.Target().Replicas}
	op := &meta.Commit{Volume: volume, Ino: ino, Chunks: []honeyant.ChunkRef{ref}}
	size := uint32(len(data) / len(offsets))
	for n, off := range offsets {
		op.Extents = append(op.Extents, honeyant.Extent{Offset: off, Length: size, Chunk: id, ChunkOffset: uint32(n) * size})
	}
	p.do(op)
	return id
}

func (p *past) records(each func(key, value []byte) error) (failed error) {
	err := p.bare.DB.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		failed = each(key, value)
		return failed == nil
	})
	return errors.Join(err, failed)
}

func (p *past) read(_ context.Context, ref honeyant.ChunkRef, to []byte, off uint32) error {
	p.reads.Add(1)
	copy(to, p.chunks[ref.ID][off:])
	return p.faults[ref.ID]
}

func (p *past) unpack() (*Scratch, *Point) {
	s, err := NewScratch()
	p.must(err)
	point := &Point{Head: Head{Made: p.made}, Records: p.records, Chunks: p.read}
	p.must(s.Unpack(p.Context(), point))
	return s, point
}

// extract returns the names that have failed.
func (p *past) extract(path, to string) (failed []string, _ error) {
	s, point := p.unpack()
	defer func() { p.must(s.Close()) }()
	tree, err := OpenTree(p.Context(), s, point, path)
	if err != nil {
		return nil, err
	}
	c, err := transfer.New(transfer.Options{Sources: []string{tree.Path}, Target: to})
	p.must(err)
	_, err = c.Unpack(p.Context(), tree, func(f transfer.Fault) { failed = append(failed, f.Path) })
	slices.Sort(failed)
	return failed, err
}

func (p *past) extracted(path string) string {
	p.Helper()
	to := filepath.Join(p.TempDir(), "a:b")
	if failed, err := p.extract(path, to); err != nil {
		p.Fatal(err, failed)
	}
	return to
}

func (p *past) wantContent(path string, want []byte) {
	p.Helper()
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		p.Errorf("%q has other bytes: %d, want %d; %v", path, len(got), len(want), err)
	}
}

func (p *past) wantNames(dir string, want ...string) {
	p.Helper()
	got, err := fs.Glob(os.DirFS(dir), "*")
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		p.Errorf("%s has %q, want %q; %v", dir, got, want, err)
	}
}

func (p *past) stat(path string) (st unix.Stat_t) {
	p.Helper()
	p.must(unix.Lstat(path, &st))
	return st
}

func noise(chance *rand.Rand, size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(chance.Uint32()), byte(chance.Uint32())}).Read(data)
	return data
}

func TestATreeKeepsWhatItHad(t *testing.T) {
	p := newPast(t)
	top := p.make(honeyant.RootIno, "top", honeyant.ModeDir|0o2750)
	program := p.file(top, "program", "text")
	p.do(&meta.Link{Volume: volume, Ino: program, Parent: top, Name: "second"})
	p.do(&meta.Make{Volume: volume, Parent: top, Name: "link", Mode: honeyant.ModeSymlink | 0o777, Target: "../\xff"})
	p.make(top, "fifo", honeyant.ModeFifo|0o600)
	p.make(top, "empty", honeyant.ModeFile|0o600)
	p.write(p.make(top, "holes", honeyant.ModeFile|0o600), []byte("end"), 1<<36)
	many := p.make(top, "many", honeyant.ModeDir|0o755)
	var names []string
	chance := rand.New(rand.NewPCG(1, 2))
	for range pageEntries + 1 {
		names = append(names, seedtest.OddBytes.Name(chance, honeyant.MaxName))
		p.make(many, names[len(names)-1], honeyant.ModeFifo|0o600)
	}
	for _, name := range []string{"user.colour", "user.honeyant.s3.lifecycle", "user.honeyant.s3.policy"} {
		p.do(&meta.SetXattr{Volume: volume, Ino: top, Name: name, Value: []byte("red")})
	}
	then := honeyant.Time{Sec: 1e9, Nsec: 7}
	p.do(&meta.SetAttr{Volume: volume, Ino: program, Valid: meta.SetMode | meta.SetMtime, Mode: 0o4755, Mtime: then})
	p.do(&meta.SetAttr{Volume: volume, Ino: top, Valid: meta.SetMtime, Mtime: then})

	to := p.extracted("/top")
	p.wantNames(to, "program", "second", "link", "fifo", "empty", "holes", "many")
	p.wantNames(to+"/many", names...)
	p.wantContent(to+"/second", []byte("text"))
	for path, mode := range map[string]uint32{to: unix.S_IFDIR | 0o2750, to + "/program": unix.S_IFREG | 0o4755} {
		if st := p.stat(path); st.Mode != mode || st.Uid != owner() || st.Mtim.Nano() != 1e18+7 {
			t.Errorf("%s: %+v", path, st)
		}
	}
	if p.stat(to+"/second").Ino != p.stat(to+"/program").Ino {
		t.Error("the hard link is a file of its own")
	}
	if target, err := os.Readlink(to + "/link"); target != "../\xff" {
		t.Errorf("the symlink leads to %q, %v", target, err)
	}
	if st := p.stat(to + "/holes"); st.Size != 1<<36+3 || st.Blocks > 1024 {
		t.Errorf("the holes are lost: %+v", st)
	}
	list := make([]byte, 1024)
	n, err := unix.Listxattr(to, list)
	p.must(err)
	if got := string(list[:n]); !strings.Contains(got, "user.colour") || strings.Contains(got, "s3") {
		t.Errorf("the attributes are %q", got)
	}
}

func TestOverwrittenAndCutFilesMatchAModel(t *testing.T) {
	seed := seedtest.One(t)
	chance := rand.New(rand.NewPCG(seed, 0))
	p := newPast(t)
	ino := p.make(honeyant.RootIno, "f", honeyant.ModeFile|0o600)
	model := make([]byte, 4<<20)
	for step := range 60 {
		at := chance.IntN(3 << 20)
		if step%25 == 24 {
			p.do(&meta.SetAttr{Volume: volume, Ino: ino, Valid: meta.SetSize, Size: uint64(at)})
			clear(model[at:])
			continue
		}
		data := noise(chance, 1+chance.IntN(1<<chance.IntN(21)))
		p.write(ino, data, uint64(at))
		copy(model[at:], data)
	}
	p.do(&meta.SetAttr{Volume: volume, Ino: ino, Valid: meta.SetSize, Size: uint64(len(model))})
	p.wantContent(p.extracted("/")+"/f", model)
}

func TestSmallExtentsAreReadTogether(t *testing.T) {
	p := newPast(t)
	ino := p.make(honeyant.RootIno, "db", honeyant.ModeFile|0o600)
	const chunks, each = 6, 200 // more extents than one reply has
	model := make([]byte, chunks*each)
	chance := rand.New(rand.NewPCG(1, 2))
	for c := range chunks {
		data := noise(chance, each)
		var offsets []uint64
		for n := range each {
			offsets = append(offsets, uint64(n*chunks+c))
			model[n*chunks+c] = data[n]
		}
		p.write(ino, data, offsets...)
	}
	p.wantContent(p.extracted("/db")+"/db", model)
	if reads := p.reads.Load(); reads > 2*chunks {
		t.Errorf("%d reads of %d chunks", reads, chunks)
	}
}

func TestFilesWithoutDataAreNamedAndLeftOut(t *testing.T) {
	p := newPast(t)
	p.file(honeyant.RootIno, "sound", "text")
	large := p.make(honeyant.RootIno, "large", honeyant.ModeFile|0o600)
	p.write(large, []byte("there"), 0)
	p.faults[p.write(large, []byte("gone"), 3<<20)] = honeyant.NotExist
	p.do(&meta.Link{Volume: volume, Ino: large, Parent: honeyant.RootIno, Name: "second"})
	small := p.make(honeyant.RootIno, "small", honeyant.ModeFile|0o600)
	p.faults[p.write(small, []byte("damaged"), 0)] = honeyant.Corrupt
	to := t.TempDir()
	failed, err := p.extract("/", to)
	if err == nil || !slices.Equal(failed, []string{"/large", "/second", "/small"}) {
		t.Errorf("%q have failed, %v", failed, err)
	}
	p.wantNames(to, "sound")
}

func TestItResumesAndOverwritesNothing(t *testing.T) {
	p := newPast(t)
	for _, name := range []string{"late", "taken"} {
		ino := p.make(honeyant.RootIno, name, honeyant.ModeFile|0o600)
		p.faults[p.write(ino, []byte("old"), 0)] = honeyant.Unavailable
	}
	to := t.TempDir()
	if failed, err := p.extract("/", to); !errors.Is(err, honeyant.Unavailable) || failed != nil {
		t.Fatalf("while the place is silent, %q have failed, %v", failed, err)
	}
	clear(p.faults)
	p.must(os.WriteFile(to+"/taken", []byte("newer"), 0o600))

	p.made = time.Now()
	if _, err := p.extract("/", to); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "as of 0001") {
		t.Errorf("another point is mixed in: %v", err)
	}
	p.made = time.Time{}
	if failed, err := p.extract("/", to); !slices.Equal(failed, []string{"/taken"}) {
		t.Errorf("%q have failed, %v", failed, err)
	}
	for _, bad := range []string{to, to + "/taken", to + "/no/parent"} {
		if _, err := p.extract("/", bad); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("into %s: %v", bad, err)
		}
	}
	p.wantNames(to, "late", "taken")
	p.wantContent(to+"/late", []byte("old"))
	p.wantContent(to+"/taken", []byte("newer"))
}

func TestWhatWasPrivateStaysSo(t *testing.T) {
	p := newPast(t)
	home := p.make(honeyant.RootIno, "home", honeyant.ModeDir|0o700)
	letters := p.make(home, "letters", honeyant.ModeDir|0o755)
	one := p.file(letters, "one", "dear")
	// user::rwx, user:5:r-x, group::r-x, mask::r-x, other::r-x
	list, err := hex.DecodeString("02000000" + "01000700ffffffff" + "0200050005000000" + "04000500ffffffff" + "10000500ffffffff" + "20000500ffffffff")
	p.must(err)
	for _, ino := range []honeyant.Ino{letters, one} {
		p.do(&meta.SetXattr{Volume: volume, Ino: ino, Name: record.XattrAccess, Value: list})
	}
	p.file(letters, "two", "sir")
	for path, names := range map[string][]string{"/home/letters": {"one", "two"}, "/home/letters/one": {"one"}} {
		to := p.extracted(path)
		p.wantNames(to, names...)
		got := make([]byte, len(list))
		if _, err := unix.Getxattr(to+"/one", record.XattrAccess, got); !bytes.Equal(got, list) {
			t.Errorf("the file's ACL is %x, %v", got, err)
		}
		if st := p.stat(to); st.Mode&0o777 != 0o700 || st.Uid != owner() {
			t.Errorf("the copy of %s has mode %o and owner %d", path, st.Mode, st.Uid)
		}
	}
	for _, path := range []string{"/none", "/home/letters/one/below"} {
		if _, err := p.extract(path, t.TempDir()); !strings.Contains(fmt.Sprint(err), "has no "+path) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestTheScratchSpaceIsEncryptedAndRemoved(t *testing.T) {
	p := newPast(t)
	secret := noise(rand.New(rand.NewPCG(1, 2)), 2000) // compression does not hide it
	p.file(honeyant.RootIno, ".env", string(secret))
	s, _ := p.unpack()
	p.must(s.db.Flush())
	tables, err := filepath.Glob(s.dir + "/*.sst")
	if err != nil || len(tables) == 0 {
		t.Fatalf("no tables: %v", err)
	}
	for _, path := range tables {
		if data, err := os.ReadFile(path); err != nil || bytes.Contains(data, secret[1000:1016]) {
			t.Errorf("%s has a small file in clear, %v", path, err)
		}
	}
	if err := s.Unpack(t.Context(), &Point{Head: Head{Bytes: 1 << 60}}); !strings.Contains(fmt.Sprint(err), "TMPDIR") {
		t.Errorf("without room: %v", err)
	}
	p.must(s.Close())
	p.wantNames(os.Getenv("TMPDIR"))
}
