package fuse

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"syscall"
	"testing"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

// sameGroup finds names of which several share a group of offsets, and some that do not.
func sameGroup(t *testing.T) (names []string) {
	t.Helper()
	first := map[uint64]string{}
	for n := 0; len(names) < 12; n++ {
		name := fmt.Sprint("name-", n)
		g := groupOf(meta.NameCookie(name))
		if other, ok := first[g]; ok {
			names = append(names, other, name)
		}
		first[g] = name
	}
	return append(names, "alone", "also alone")
}

type told struct {
	name   string
	offset uint64
}

// listFrom asks for entries after an offset, of which room have room.
func listFrom(t *testing.T, fs *FS, fh, offset uint64, room int) (all []told) {
	t.Helper()
	const entry = 24 + 24 // with the longest name of the test
	buf := make([]byte, room*entry)
	list := gofuse.NewDirEntryList(buf, offset)
	in := gofuse.ReadIn{InHeader: gofuse.InHeader{NodeId: uint64(honeyant.RootIno)}, Fh: fh, Offset: offset}
	if s := fs.ReadDir(nil, &in, list); s != gofuse.OK {
		t.Fatal(s)
	}
	for b := buf; len(b) >= 24; {
		length := int(binary.NativeEndian.Uint32(b[16:]))
		if length == 0 {
			break
		}
		e := told{string(b[24 : 24+length]), binary.NativeEndian.Uint64(b[8:])}
		if e.offset > math.MaxInt32 {
			t.Errorf("%q is followed by offset %#x, which does not fit into 31 bits", e.name, e.offset)
		}
		all = append(all, e)
		b = b[(24+length+7)&^7:]
	}
	return all
}

// Offsets fit into 31 bits. Entries that share one's bits are nevertheless told once each, wherever
// the program goes on, and if what was told is deleted.
func TestOffsetsOfListings(t *testing.T) {
	fs, _ := newDirect(t)
	names := sameGroup(t)
	for _, name := range names {
		fs.Release(nil, &gofuse.ReleaseIn{Fh: create(t, fs, name, syscall.O_WRONLY).Fh})
	}
	root := gofuse.InHeader{NodeId: uint64(honeyant.RootIno)}
	open := func() uint64 {
		var out gofuse.OpenOut
		if s := fs.OpenDir(nil, &gofuse.OpenIn{InHeader: root}, &out); s != gofuse.OK {
			t.Fatal(s)
		}
		return out.Fh
	}
	fh := open()
	all := listFrom(t, fs, fh, 0, 100)
	if len(all) != len(names)+2 {
		t.Fatalf("%d entries: %v", len(all), all)
	}
	for n, e := range all {
		for _, from := range []uint64{fh, open()} { // one that knows the way, and one that does not
			if rest := listFrom(t, fs, from, e.offset, 100); !slices.Equal(rest, all[n+1:]) {
				t.Errorf("after %q come %v, want %v", e.name, rest, all[n+1:])
			}
		}
	}
	var once []string
	for offset := uint64(0); ; {
		next := listFrom(t, fs, fh, offset, 1)
		if len(next) == 0 {
			break
		}
		for _, e := range next {
			offset = e.offset
			if e.name == "." || e.name == ".." {
				continue
			}
			once = append(once, e.name)
			if s := fs.Unlink(nil, &root, e.name); s != gofuse.OK {
				t.Fatal(s)
			}
			listFrom(t, fs, fh, all[3].offset, 1) // it looks elsewhere meanwhile
		}
	}
	slices.Sort(names)
	slices.Sort(once)
	if !slices.Equal(once, names) {
		t.Errorf("deleting one by one found %v, want %v", once, names)
	}
}
