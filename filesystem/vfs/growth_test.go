package vfs_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// watchGrowth returns a function that reports whether an open file has provably only grown since.
func watchGrowth(t *testing.T, v *vfs.Volume, ino honeyant.Ino) (onlyGrown func() bool) {
	read := func(name string) (mark string, version uint64) {
		value, err := v.GetXattr(bg, ino, name)
		if err == nil {
			_, err = fmt.Sscan(string(value), &mark, &version)
		}
		if err != nil {
			t.Fatal(err)
		}
		return mark, version
	}
	mark, version := read(record.XattrVersion)
	return func() bool {
		now, since := read(record.XattrGrown)
		return now == mark && since <= version
	}
}

// Appends keep the proof, wherever they are made. No proof survives a change of the first bytes.
func TestProofThatAFileHasOnlyGrown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfstest.NewSyncLogCluster(t, 2, 1<<30)
		a, _ := c.OpenLeased(t, nil)
		b, _ := c.OpenLeased(t, nil)
		chance := rand.New(rand.NewPCG(1, 1))
		for round := range 60 {
			name, writer := fmt.Sprint(round), []*vfs.Volume{a, b}[round%2]
			w := create(t, writer, name)
			size := int64(0)
			grow := func() {
				n := 1 + chance.IntN(3000)
				write(t, w, pattern(n, chance.Int()), size)
				size += int64(n)
			}
			commit := func() {
				if err := w.Fsync(bg, false); err != nil {
					t.Fatal(err)
				}
			}
			grow()
			commit()
			if chance.IntN(2) == 0 {
				grow() // only the writer's machine shows these bytes
			}
			r := open(t, a, name, vfs.OpenFlags{Read: true})
			onlyGrown, first := watchGrowth(t, a, r.Ino()), readAll(t, r)
			for range 3 {
				grow()
				if chance.IntN(2) == 0 {
					commit()
				}
				if !onlyGrown() {
					t.Fatalf("round %d: an append ends the proof", round)
				}
			}
			last := int64(len(first) - 1)
			if chance.IntN(2) == 0 { // the next write is then an append
				_, err := writer.SetAttr(bg, &meta.SetAttr{Ino: w.Ino(), Valid: meta.SetSize, Size: uint64(last)})
				if err != nil {
					t.Fatal(err)
				}
				size = last + 1
			}
			write(t, w, []byte{^first[last]}, last)
			for range 3 {
				grow()
				if chance.IntN(2) == 0 {
					commit()
				}
				if _, err := a.GetAttr(bg, r.Ino()); err != nil {
					t.Fatal(err)
				}
				if kept := bytes.HasPrefix(readAll(t, r), first); !kept && onlyGrown() {
					t.Fatalf("round %d: the proof outlives the bytes", round)
				}
			}
			closeFile(t, w)
			closeFile(t, r)
			time.Sleep(10 * time.Millisecond)
		}
	})
}

// No version tells of bytes that are shown and then overwritten before their commit.
func TestOverwrittenBufferEndsTheProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := vfstest.NewSyncLogCluster(t, 2, 1<<30).OpenLeased(t, nil)
		f := create(t, v, "log")
		defer closeFile(t, f)
		write(t, f, []byte("committed"), 0)
		time.Sleep(2 * time.Second)
		write(t, f, []byte("buffered"), 9)
		onlyGrown := watchGrowth(t, v, f.Ino())
		write(t, f, []byte("other and longer"), 9)
		time.Sleep(2 * time.Second)
		if onlyGrown() {
			t.Error("the proof outlives the bytes")
		}
	})
}
