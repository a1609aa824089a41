package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/test/sim"
)

// putObject makes the calls of the gateway's put.
func putObject(ctx context.Context, v *vfs.Volume, dir honeyant.Ino, key string, data []byte) error {
	temp := record.PutPrefix + key
	_, f, err := v.Create(ctx, vfs.NewNode{Parent: dir, Name: temp, Mode: 0o644}, vfs.OpenFlags{Write: true}, true)
	if err != nil {
		return err
	}
	defer f.Release(ctx, 0)
	if _, err = f.WriteAt(ctx, data, 0, vfs.WriteFlags{}); err == nil {
		_, err = v.GetXattr(ctx, f.Ino(), record.XattrUpload)
	}
	if err == nil {
		err = v.Rename(ctx, &meta.Rename{OldParent: dir, OldName: temp, NewParent: dir, NewName: key})
	}
	if err == nil {
		err = f.Fsync(ctx, false)
	}
	return err
}

// After a power cut each object is the last that was answered, or the whole of the next.
func TestPutsSurviveAPowerCut(t *testing.T) {
	const writers = 4
	content := func(n int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%8d", n), 2048) }
	sim.Run(t, sim.Options{Seed: 1}, func(c *sim.Cluster) {
		for round := range 6 {
			spreadOut(c, 20*time.Millisecond)
			leader := c.Leader()
			writer, reader := c.Host(leader.ID%3+1), sim.Files{Host: leader}
			ctx, cancel := context.WithCancel(context.Background())
			v := writer.Volume()
			dir, err := v.Make(ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: fmt.Sprint(round), Mode: honeyant.ModeDir | 0o755})
			if err != nil {
				t.Fatal(err)
			}
			var answered [writers]int
			var all sync.WaitGroup
			for w := range writers {
				all.Go(func() {
					for putObject(ctx, v, dir.Ino, fmt.Sprint(w), content(answered[w]+1)) == nil {
						answered[w]++
					}
				})
			}
			sim.Sleep(time.Second + time.Duration(round)*13*time.Millisecond)
			victims := []honeyant.NodeID{writer.ID, leader.ID}[:1+round%2]
			c.PowerOff(victims...)
			cancel()
			all.Wait()
			for _, id := range victims {
				c.Start(id)
			}
			c.Settle()
			for w, n := range answered {
				got, err := reader.Get(context.Background(), fmt.Sprint(round, "/", w))
				if n == 0 || err != nil || !bytes.Equal(got, content(n)) && !bytes.Equal(got, content(n+1)) {
					t.Fatalf("round %d: after %d puts the object has %d bytes, %.8q: %v", round, n, len(got), got, err)
				}
			}
		}
	})
}
