package wire_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/rpc/wire"
)

type part struct{ A, B uint32 }

// grown is a structure as three releases in a row know it: levels 1, 2 and 3.
type grown struct {
	knows wire.Level
	Name  string
	Parts []part
	Two   uint64
	More  []string
	Three [2]byte
	rest  string
}

func (g *grown) fields(c *wire.Codec) {
	c.String(&g.Name, 100)
	wire.Slice(c, &g.Parts, 10, func(c *wire.Codec, p *part) { wire.Uint(c, &p.A) })
	if g.knows >= 2 && c.Since(2) {
		wire.Uint(c, &g.Two)
		wire.Extend(c, g.Parts, func(c *wire.Codec, p *part) { wire.Uint(c, &p.B) })
	}
	if g.knows >= 3 && c.Since(3) {
		wire.Slice(c, &g.More, 10, func(c *wire.Codec, s *string) { c.String(s, 100) })
		c.Fixed(g.Three[:])
	}
	c.Keep(&g.rest)
}

func sample(knows wire.Level) *grown {
	return &grown{knows: knows, Name: "n", Parts: []part{{1, 300}, {2, 4}}, Two: 7, More: []string{"x", ""}, Three: [2]byte{8, 9}}
}

func decoded(t *testing.T, knows wire.Level, b []byte) *grown {
	t.Helper()
	g := &grown{knows: knows, Two: 99, More: []string{"old"}, Three: [2]byte{1, 1}} // what is missing must not stay
	if err := wire.Unmarshal(b, g.fields); err != nil {
		t.Fatal(err)
	}
	return g
}

func TestWritersWriteExactlyTheLevel(t *testing.T) {
	first := wire.Level(1).Marshal(sample(1).fields)
	if want := []byte{1, 'n', 2, 1, 2}; !bytes.Equal(first, want) {
		t.Fatalf("level 1 is % x, not % x", first, want)
	}
	for knows := wire.Level(1); knows <= 3; knows++ {
		before := first
		for l := wire.Level(1); l <= knows; l++ {
			b := l.Marshal(sample(knows).fields)
			if older := l.Marshal(sample(l).fields); !bytes.Equal(b, older) {
				t.Errorf("at level %d a program that knows %d writes % x, one that knows no more % x", l, knows, b, older)
			}
			if !bytes.HasPrefix(b, before) {
				t.Errorf("level %d does not begin as the one before: % x, % x", l, b, before)
			}
			before = b
		}
	}
}

func TestAppendAddsWhatMarshalWrites(t *testing.T) {
	for l := range wire.Newest + 1 {
		for _, room := range []int{0, 100} {
			got := l.Append(append(make([]byte, 0, room), "head"...), sample(3).fields)
			wire.Newest.Marshal(sample(1).fields) // must not reuse that buffer
			if want := append([]byte("head"), l.Marshal(sample(3).fields)...); !bytes.Equal(got, want) {
				t.Errorf("level %d is % x, not % x", l, got, want)
			}
		}
	}
}

func TestReadersOfAnotherLevel(t *testing.T) {
	want := sample(3)
	want.rest = ""
	if got := decoded(t, 3, wire.Level(3).Marshal(sample(3).fields)); !reflect.DeepEqual(got, want) {
		t.Errorf("level 3 became %+v", got)
	}
	got := decoded(t, 3, wire.Level(1).Marshal(sample(3).fields))
	if got.Two != 0 || got.More != nil || got.Three != [2]byte{} || got.Parts[0] != (part{1, 0}) {
		t.Errorf("what a writer of level 1 does not know is not zero: %+v", got)
	}
}

// An older program changes a record and writes it back: what a newer one has added stays.
func TestRecordsKeepWhatIsNotKnown(t *testing.T) {
	for knows := wire.Level(1); knows <= 2; knows++ {
		old := decoded(t, knows, wire.Level(3).Marshal(sample(3).fields))
		old.Name = "changed"
		want := sample(3)
		want.Name = "changed"
		if got := decoded(t, 3, wire.Longer.Marshal(old.fields)); !reflect.DeepEqual(got, want) {
			t.Errorf("written back by a program of level %d: %+v", knows, got)
		}
		if b := wire.First.Marshal(old.fields); len(b) != len("changed")+4 {
			t.Errorf("the first release could not read % x", b)
		}
	}
}

func TestMessagesMayBeLongerThanKnown(t *testing.T) {
	b := wire.Level(2).Marshal(func(c *wire.Codec) {
		name, added := "n", uint32(5)
		c.String(&name, 10)
		if c.Since(2) {
			wire.Uint(c, &added)
		}
	})
	var name string
	older := func(c *wire.Codec) { c.String(&name, 10) }
	if err := wire.Receive(b, older); err != nil || name != "n" {
		t.Errorf("%q, %v", name, err)
	}
	if err := wire.Unmarshal(b, older); err == nil {
		t.Error("bytes left over in something that cannot grow are no fault")
	}
	if err := wire.Receive([]byte{5, 'n'}, older); err == nil {
		t.Error("a message cut short is no fault")
	}
}

func TestCutFieldsOfALevelAreFaults(t *testing.T) {
	whole := wire.Level(3).Marshal(sample(3).fields)
	for n := range whole {
		g := &grown{knows: 3}
		_ = wire.Unmarshal(whole[:n], g.fields) // must end, and allocate no more than there is
	}
	lying := wire.Level(2).Marshal(sample(2).fields)
	lying[6]++ // how many parts more is told of
	if err := wire.Unmarshal(lying, (&grown{knows: 2}).fields); err == nil {
		t.Error("more is told of three parts out of two")
	}
}

// What would be read as something else by older programs is found by the first test that writes it.
func TestMisuseIsFoundAtOnce(t *testing.T) {
	n := uint32(1)
	for want, write := range map[string]func(){
		"without a level": func() { wire.Marshal(func(c *wire.Codec) { c.Since(2) }) },
		"element of a list": func() {
			wire.Level(2).Marshal(func(c *wire.Codec) {
				wire.Slice(c, &[]uint32{1}, 10, func(c *wire.Codec, _ *uint32) { c.Since(2) })
			})
		},
		"behind those of level 3": func() { wire.Level(3).Marshal(func(c *wire.Codec) { c.Since(3); c.Since(2) }) },
		"stands behind": func() {
			wire.Level(1).Marshal(func(c *wire.Codec) {
				if c.Since(2) {
					wire.Uint(c, &n)
				}
				wire.Uint(c, &n)
			})
		},
		"record is written": func() { wire.Marshal((&grown{rest: "x"}).fields) },
	} {
		func() {
			defer func() {
				if got, ok := recover().(string); !ok || !strings.Contains(got, want) {
					t.Errorf("%q, want %q", got, want)
				}
			}()
			write()
		}()
	}
}
