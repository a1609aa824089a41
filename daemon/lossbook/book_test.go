package lossbook

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/record"
)

// colony is a leader that takes a second for each call.
type colony struct {
	mu   sync.Mutex
	bare *metatest.Bare
	away atomic.Bool
}

func (c *colony) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	if time.Sleep(time.Second); c.away.Load() {
		return nil, honeyant.Unavailable
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bare.Do(op)
}

func open(t *testing.T, fs vfs.FS) (*Book, *colony) {
	c := &colony{bare: metatest.NewBare(t, nil)}
	c.bare.Env.Level = wire.Newest
	b := Open(Options{FS: fs, Dir: "/", Meta: c})
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { b.Run(ctx) })
	t.Cleanup(func() { stop(); wg.Wait() })
	return b, c
}

func paths(b *Book) (text string) {
	all, _ := b.Held()
	for _, l := range all {
		text += l.Path
	}
	return text
}

func afterPowerCut(fs *vfs.MemFS) *Book {
	return Open(Options{FS: fs.CrashClone(vfs.CrashCloneCfg{}), Dir: "/"})
}

func TestALossIsKeptUntilItIsDeliveredOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewCrashableMem()
		b, c := open(t, fs)
		c.away.Store(true)
		b.Note(record.Loss{Kind: record.LossWrite, Path: "/a", Bytes: 1})
		if synctest.Wait(); paths(afterPowerCut(fs)) != "/a" {
			t.Error("it is not durable while the leader is asked")
		}
		if err := b.Record(t.Context(), record.Loss{Kind: record.LossLog, Path: "/b"}); !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("recorded without a leader: %v", err)
		}
		c.away.Store(false)
		for range 20 { // also while it is on its way
			time.Sleep(300 * time.Millisecond)
			b.Note(record.Loss{Kind: record.LossWrite, Path: "/a", Bytes: 1})
		}
		time.Sleep(time.Minute)
		if all, err := Read(t.Context(), c, nil, 2, nil); err != nil || len(all.Losses) != 1 || all.Losses[0].Bytes != 21 || all.Losses[0].Count != 21 {
			t.Errorf("%+v, %v", all, err)
		}
		if left := paths(b) + paths(afterPowerCut(fs)); left != "" {
			t.Errorf("still held: %s", left)
		}
	})
}

// Below level 4 a colony had no record, so its machines held their losses in this form.
func TestLossesHeldFromLevel3AreDelivered(t *testing.T) {
	const held = "\x01\x02" + // version, count
		// kind, path, inode, directory, node, two times, count, bytes, changes, detail, the rest
		"\x01\x04/d/f" + "\x07\x00\x04" + "\x14\x00\x28\x00" + "\x01\x32\x00" + "\x03cut" + "\x00\x00\x00" +
		"\x03\x02/d" + "\x00\x00\x00" + "\x14\x00\x28\x00" + "\x10\x64\x00" + "\x00" + "\x00\x00\x00"
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		f, err := fs.Create("/losses", vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.Write(binary.BigEndian.AppendUint32([]byte(held), crc32.Checksum([]byte(held), castagnoli)))
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		b, c := open(t, fs)
		time.Sleep(time.Minute)
		all, err := Read(t.Context(), c, nil, 10, nil)
		var got []string
		for _, l := range all.Losses {
			got = append(got, fmt.Sprintf("%v %s %d %d %q", l.Kind, l.Path, l.Count, l.Bytes, l.Detail))
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, []string{`trash /d 16 100 ""`, `write /d/f 1 50 "cut"`}) {
			t.Errorf("on record: %q, %v", got, err)
		}
		if left := paths(b) + paths(Open(Options{FS: fs, Dir: "/"})); left != "" {
			t.Errorf("still held: %s", left)
		}
	})
}

func TestAFullDiskStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		full.Store(true)
		mem := vfs.NewCrashableMem()
		fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && op.Kind == errorfs.OpFileWrite {
				return syscall.ENOSPC
			}
			return nil
		}))
		b, c := open(t, fs)
		if err := b.Record(t.Context(), record.Loss{Kind: record.LossLog, Path: "/log"}); err != nil {
			t.Error(err)
		}
		c.away.Store(true)
		b.Note(record.Loss{Kind: record.LossLog, Path: "/db"})
		if time.Sleep(time.Minute); paths(b) != "/db" {
			t.Errorf("it holds %q", paths(b))
		}
		full.Store(false)
		if time.Sleep(time.Minute); paths(afterPowerCut(mem)) != "/db" {
			t.Error("it was not saved once there was room")
		}
	})
}

func TestTheBookIsBoundedAndForgetsOnlyWhatWasSeen(t *testing.T) {
	fs := vfs.NewCrashableMem()
	b := Open(Options{FS: fs, Dir: "/"})
	for i := range 3 * limit.MaxHeldLosses {
		b.Note(record.Loss{Kind: record.LossTrash, Path: fmt.Sprint("/mail/", i/100, "/", i)})
	}
	all, seen := b.Held()
	if rest := all[len(all)-1]; len(all) != limit.MaxHeldLosses+1 || !rest.Rest || rest.Path != "/mail" || rest.Count != 2*limit.MaxHeldLosses {
		t.Errorf("%d entries, the last is %+v", len(all), rest)
	}
	b.Note(record.Loss{Kind: record.LossWrite, Path: "/late"})
	if err := b.Ack(t.Context(), seen); err != nil || paths(afterPowerCut(fs)) != "/late" {
		t.Errorf("%.40q, %v", paths(afterPowerCut(fs)), err)
	}
}

func TestADamagedFileIsALoss(t *testing.T) {
	fs := vfs.NewMem()
	if err := writeFile(fs, "/", []record.Loss{{Kind: record.LossFile, Path: "/abcdef"}}); err != nil {
		t.Fatal(err)
	}
	f, err := fs.OpenReadWrite("/"+fileName, vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.WriteAt([]byte("x"), 6)
	}
	if all, _ := Open(Options{FS: fs, Dir: "/"}).Held(); errors.Join(err, f.Close()) != nil || len(all) != 1 || all[0].Path != "" || all[0].Detail == "" {
		t.Errorf("%+v, %v", all, err)
	}
}
