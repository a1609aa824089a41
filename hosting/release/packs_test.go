package release

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// numbered returns enough files for a pack, and a manifest of them.
func numbered(mark string) (files, *manifest.Manifest) {
	all, m := files{"empty": ""}, &manifest.Manifest{}
	for i := range worthPacking {
		all[fmt.Sprint(i)] = fmt.Sprint(mark, 1000+i)
	}
	for name, text := range all {
		m.Entries = append(m.Entries, entry{Path: name, Mode: 0o644, Size: int64(len(text)), Sum: sumOf([]byte(text))})
	}
	manifest.SortEntries(m.Entries)
	return all, m
}

func (all files) open(e entry) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(all[e.Path])), nil
}

func (r *rig) packs() []string {
	names, err := manifest.ListPacks(r.Store.Root)
	r.ok(err)
	return names
}

func (r *rig) stores(all files, entries []entry) {
	r.Helper()
	names, err := r.Store.Names()
	r.ok(err)
	for _, e := range entries {
		if text, err := r.Store.ReadFile(e.Sum); string(text) != all[e.Path] || err != nil || !slices.Contains(names, e.Sum) {
			r.Fatalf("%s has %q in the store: %v", e.Path, text, err)
		}
	}
}

func sumsOf(entries []entry) map[string]bool {
	sums := map[string]bool{}
	for _, e := range entries {
		sums[e.Sum] = true
	}
	return sums
}

func TestAPackedReleaseIsInstalled(t *testing.T) {
	r := newRig(t)
	all, m := numbered("a")
	for name, text := range (files{"large": strings.Repeat("x", largeFile+1), source.EnvFile: "KEY=1"}) {
		all[name] = text
		m.Entries = append(m.Entries, entry{Path: name, Mode: 0o644, Size: int64(len(text)), Sum: sumOf([]byte(text))})
	}
	r.ok(r.Store.PutAll(m.Entries, all.open, true))
	if names, _ := r.Store.fileNames(); len(names) != 3 || len(r.packs()) != 1 {
		t.Errorf("the store has %q", names)
	}
	r.install(r.keep(m))
	r.has(all)
}

func TestFewContentsAndThoseOfOlderColoniesStayFiles(t *testing.T) {
	r := newRig(t)
	all, m := numbered("a")
	r.ok(r.Store.PutAll(m.Entries[:worthPacking-1], all.open, true))
	r.ok(r.Store.PutAll(m.Entries, all.open, false))
	if len(r.packs()) > 0 {
		t.Error("it has made a pack")
	}
	r.stores(all, m.Entries)
}

func TestAContentThatIsNotWholeLeavesNoPack(t *testing.T) {
	for _, arrived := range []string{"a1", "b1007"} {
		r := newRig(t)
		all, m := numbered("a")
		all["7"] = arrived
		if err := r.Store.PutAll(m.Entries, all.open, true); err == nil || !strings.HasPrefix(err.Error(), "7 has changed") || len(r.packs()) > 0 {
			t.Errorf("%v, and the packs %q", err, r.packs())
		}
	}
}

func TestPruningKeepsWhatIsNeededOfAPack(t *testing.T) {
	r := newRig(t)
	all, m := numbered("a")
	r.ok(r.Store.PutAll(m.Entries, all.open, true))
	first := r.packs()
	r.ok(r.Store.Prune(sumsOf(m.Entries[10:])))
	if !slices.Equal(r.packs(), first) {
		t.Error("a few surplus contents have cost a new pack")
	}
	name := path.Join(manifest.PacksDir, first[0])
	whole, err := r.Store.ReadFile(name)
	r.ok(err)

	reader := manifest.ContentsOf(r.Store.Root) // it has listed the packs, and opened none
	defer reader.Close()
	_, err = reader.Sums()
	r.ok(err)
	few := m.Entries[:10]
	for range 2 {
		r.ok(r.Store.Prune(sumsOf(few)))
		if now := r.packs(); len(now) != 1 || now[0] == first[0] {
			t.Errorf("the packs are %q", now)
		}
		r.stores(all, few)
		if text, err := fs.ReadFile(reader, few[3].Sum); string(text) != all[few[3].Path] {
			t.Errorf("another process reads %q: %v", text, err)
		}
		r.ok(r.Store.WriteFile(name, whole, 0o600)) // as if the power had failed before its removal
		r.ok(r.Store.WriteFile(part, whole[:100], 0o600))
		r.stores(all, few)
	}
	r.ok(r.Store.Prune(nil))
	if _, err := r.Store.Names(); err != nil || len(r.packs()) > 0 {
		t.Error(r.packs(), err)
	}
}

func TestADamagedPackGivesNoWrongByte(t *testing.T) {
	r := newRig(t)
	all, m := numbered("a")
	r.ok(r.Store.PutAll(m.Entries, all.open, true))
	name, sum := path.Join(manifest.PacksDir, r.packs()[0]), m.Entries[0].Sum
	whole, err := r.Store.ReadFile(name)
	r.ok(err)
	flipped := func(at int) []byte {
		text := slices.Clone(whole)
		text[at] ^= 0x80
		return text
	}
	end := len(whole)
	for i, text := range [][]byte{flipped(0), flipped(end - 1), flipped(end - 4), flipped(end - 8), flipped(end - 20), whole[:end-1], whole[1:], nil} {
		r.ok(r.Store.WriteFile(name, text, 0o600))
		r.Store.contents.Close()
		if got, err := r.Store.ReadFile(sum); err == nil {
			t.Errorf("damage %d gives %q", i, got)
		}
		if names, _ := r.Store.Names(); i > 0 && slices.Contains(names, sum) {
			t.Errorf("after damage %d, no deploy would send it again", i)
		}
		r.ok(r.Store.Prune(map[string]bool{sum: true}))
	}
	r.ok(r.Store.PutAll(m.Entries, all.open, true))
	r.Store.contents.Close()
	r.stores(all, m.Entries)
}

func TestOtherReadersFindPackedContents(t *testing.T) {
	r := newRig(t)
	all, m := numbered("a")
	r.ok(r.Store.PutAll(m.Entries, all.open, true))
	e, store := m.Entries[0], r.mount+spec.StoreDir("shop")

	f, err := manifest.OpenStored(path.Join(store, e.Sum))
	r.ok(err)
	if info, _ := f.Stat(); info.Size() != e.Size || !info.Mode().IsRegular() {
		t.Errorf("the gateway finds %v", info)
	}
	if _, err := manifest.OpenStored(path.Join(store, sumOf([]byte("none")))); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}

	outline, err := os.OpenRoot(t.TempDir())
	r.ok(err)
	defer outline.Close()
	r.ok(Outline(outline, store, m.Entries))
	if text, err := outline.ReadFile(e.Path); string(text) != all[e.Path] {
		t.Errorf("Compose reads %q: %v", text, err)
	}

	past, err := OpenPast(r.mount, "shop")
	r.ok(err)
	defer past.Close()
	now := newRig(t)
	if missing, err := past.Revive(t.Context(), m, now.Store, map[string]bool{}); len(missing) > 0 || err != nil {
		t.Error(missing, err)
	}
	now.stores(all, m.Entries)
}

func TestAPackLeavesNoTornFileOfItsContents(t *testing.T) {
	r := newRig(t)
	all, m := numbered("a")
	r.ok(r.Store.WriteFile(m.Entries[0].Sum, []byte("a"), 0o600))
	r.ok(r.Store.PutAll(m.Entries, all.open, true))
	r.stores(all, m.Entries)
	text, err := os.ReadFile(path.Join(r.Store.Name(), m.Entries[0].Sum))
	if string(text) != all[m.Entries[0].Path] {
		t.Errorf("the file has %q: %v", text, err)
	}
}

func TestUnneededPacksGoAlthoughNoneCanBeWritten(t *testing.T) {
	r := newRig(t)
	kept, m := numbered("a")
	r.ok(r.Store.PutAll(m.Entries, kept.open, true))
	needed := r.packs()
	others, dropped := numbered("b")
	r.ok(r.Store.PutAll(dropped.Entries, others.open, true))
	r.ok(r.Store.MkdirAll("part/full", 0o700))
	if err := r.Store.Prune(sumsOf(m.Entries[:1])); err == nil || !slices.Equal(r.packs(), needed) {
		t.Errorf("the packs are %q, want %q: %v", r.packs(), needed, err)
	}
}
