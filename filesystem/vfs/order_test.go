package vfs_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

const jobSize = 20_000 // too large for the metadata

// slowUploads lets each upload take a time, and hang while the first machine is cut off.
func (r *rivals) slowUploads(d time.Duration) {
	upload := func(ctx context.Context, _ honeyant.ChunkID, _ int) error {
		time.Sleep(d)
		for r.cut.Load() && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		return ctx.Err()
	}
	r.c.Chunks.BeforeWrite.Store(&upload)
}

// signals tell a consumer that the file "job" is ready. Each returns the name that it makes, and
// the one that the job has then.
var signals = map[string]func(r *rivals, dir honeyant.Ino) (signal, job string){
	"rename": func(r *rivals, dir honeyant.Ino) (string, string) {
		r.ok(r.a.Rename(bg, &meta.Rename{OldParent: dir, OldName: "job", NewParent: dir, NewName: "ready"}))
		return "ready", "ready"
	},
	"link": func(r *rivals, dir honeyant.Ino) (string, string) {
		r.ok(nameLocks["link"](r.a, dir, "ready", "job"))
		return "ready", "ready"
	},
	"mkdir": func(r *rivals, dir honeyant.Ino) (string, string) {
		mkdir(r, r.a, dir, "done")
		return "done", "job"
	},
	"touch": func(r *rivals, dir honeyant.Ino) (string, string) {
		_, f, err := r.a.Create(bg, vfs.NewNode{Parent: dir, Name: "done"}, readWrite, false)
		r.ok(err)
		closeFile(r, f)
		return "done", "job"
	},
}

// hasJobIfSignalled reports whether the second machine sees the signal, and then checks the job.
func (r *rivals) hasJobIfSignalled(dir honeyant.Ino, signal, job string) bool {
	r.Helper()
	_, err := r.b.Lookup(bg, dir, signal)
	if errors.Is(err, honeyant.NotExist) {
		return false
	}
	r.ok(err)
	if got := load(r, r.b, lookup(r, r.b, dir, job).Ino); !bytes.Equal(got, pattern(jobSize, 1)) {
		r.Fatalf("%s is there, but %s has %d bytes", signal, job, len(got))
	}
	return true
}

func TestANameCarriesTheBytesThatWereClosedBefore(t *testing.T) {
	for how, signal := range signals {
		for when, before := range map[string]func(*rivals){
			"alone":     func(*rivals) {},
			"bulk work": func(r *rivals) { beginRun(r, r.a, r.dir) },
			"names=lazy": func(r *rivals) {
				r.setNames(honeyant.Policy{LazyNames: true})
				beginRun(r, r.a, r.dir)
			},
		} {
			// Another program's fsync sends the journal at once. Otherwise it goes within a second.
			for _, after := range []time.Duration{0, 100 * time.Millisecond, 900 * time.Millisecond, 1500 * time.Millisecond} {
				withRivals(t, fmt.Sprint(how, "/", when, "/", after), func(r *rivals) {
					r.slowUploads(300 * time.Millisecond)
					before(r)
					save(r, r.a, r.dir, "job", pattern(jobSize, 1))
					made, job := signal(r, r.dir)
					var bystander sync.WaitGroup
					defer bystander.Wait()
					if after == 100*time.Millisecond {
						bystander.Go(func() { _ = r.a.Publish(bg, r.dir) })
					}
					time.Sleep(after)
					r.cutOff()
					seen := r.hasJobIfSignalled(r.dir, made, job)
					if !seen && after > time.Second {
						r.Error("the signal is not durable")
					}
					time.Sleep(3 * time.Second)
					r.cut.Store(false)
					for began := time.Now(); !r.hasJobIfSignalled(r.dir, made, job); time.Sleep(5 * time.Millisecond) {
						if time.Since(began) > 5*time.Second {
							r.Fatal("the signal does not arrive after the silence")
						}
					}
				})
			}
		}
	}
}

func TestAMarkerAtTheLeaderCarriesTheBytes(t *testing.T) {
	withRivals(t, "names=sync", func(r *rivals) {
		r.setNames(honeyant.Policy{SyncNames: true})
		r.slowUploads(300 * time.Millisecond)
		job := save(r, r.a, honeyant.RootIno, "job", pattern(jobSize, 1))
		mkdir(r, r.a, r.dir, "done")
		r.cutOff()
		if got := load(r, r.b, job); len(got) != jobSize {
			r.Errorf("the job has %d bytes", len(got))
		}
	})
}

// Each file is a marker for those before it, whichever Flush was the last.
func TestBulkWorkArrivesInOrder(t *testing.T) {
	for _, after := range []time.Duration{120 * time.Millisecond, 400 * time.Millisecond, 950 * time.Millisecond} {
		withRivals(t, after.String(), func(r *rivals) {
			r.slowUploads(20 * time.Millisecond)
			r.c.SlowCommits(5 * time.Millisecond)
			time.AfterFunc(after, func() { r.cut.Store(true) })
			var producer sync.WaitGroup
			producer.Go(func() {
				for n := 0; n < 4000 && !r.cut.Load(); n++ {
					save(r, r.a, r.dir, fmt.Sprintf("job%04d", n), pattern(5000, n))
					time.Sleep(200 * time.Microsecond)
				}
			})
			time.Sleep(after + 2500*time.Millisecond)
			jobs := len(names(r, r.b, r.dir)) - 2
			for n := range jobs - 1 {
				if a := lookup(r, r.b, r.dir, fmt.Sprintf("job%04d", n)); a.Size != 5000 {
					r.Errorf("job %d of %d has %d bytes", n, jobs, a.Size)
					break
				}
			}
			r.cut.Store(false)
			producer.Wait()
		})
	}
}

func TestAClosedFileThatWaitsHoldsNoNameUp(t *testing.T) {
	for name, stores := range map[string]func(*rivals) (mend func()){
		"refused": func(r *rivals) func() {
			failWrites(r.c, honeyant.Unavailable)
			return func() { failWrites(r.c, nil) }
		},
		"hanging": func(r *rivals) func() { return stallUploads(r.c) },
	} {
		withRivals(t, name, func(r *rivals) {
			mend := stores(r)
			job := save(r, r.a, r.dir, "job", pattern(jobSize, 1))
			began := time.Now()
			for n := range 5 {
				mkdir(r, r.a, honeyant.RootIno, fmt.Sprint(n))
			}
			if took := time.Since(began); took > 4*time.Second {
				r.Errorf("five other names took %v", took)
			}
			mend()
			r.ok(r.a.Sync(bg))
			if got := load(r, r.b, job); !bytes.Equal(got, pattern(jobSize, 1)) {
				r.Errorf("the job has %d bytes", len(got))
			}
		})
	}
}

// counter is a machine's open lock file and data file.
type counter struct {
	*rivals
	v          *vfs.Volume
	lock, data *vfs.File
}

func withCounters(t *testing.T, name string, test func(a, b counter)) {
	withRivals(t, name, func(r *rivals) {
		save(r, r.a, honeyant.RootIno, "lock", nil)
		save(r, r.a, honeyant.RootIno, "data", make([]byte, jobSize))
		var both [2]counter
		for n, v := range []*vfs.Volume{r.a, r.b} {
			both[n] = counter{r, v, open(r, v, "lock", readWrite), open(r, v, "data", readWrite)}
			defer both[n].lock.Release(bg, 0)
			defer both[n].data.Release(bg, 0)
		}
		test(both[0], both[1])
	})
}

func (c counter) take(write bool) { c.ok(c.v.SetLock(bg, c.lock.Ino(), posixLock(1, write), true)) }
func (c counter) free()           { c.ok(c.v.Unlock(bg, c.lock.Ino(), posixLock(1, true))) }

func (c counter) value() byte {
	got := make([]byte, 1)
	_, err := c.data.ReadAt(bg, got, jobSize-1)
	c.ok(err)
	return got[0]
}

func (c counter) add() {
	c.take(true)
	write(c, c.data, []byte{c.value() + 1}, jobSize-1)
	c.free()
}

func TestALockCarriesTheWritesToAnotherOpenFile(t *testing.T) {
	withCounters(t, "in turn", func(a, b counter) {
		a.c.SlowCommits(time.Millisecond)
		var both sync.WaitGroup
		for _, c := range []counter{a, b} {
			both.Go(func() {
				for n := range 100 {
					c.add()
					time.Sleep(time.Duration(n%7*n%5) * 20 * time.Millisecond)
				}
			})
		}
		both.Wait()
		b.take(true)
		if got := b.value(); got != 200 {
			b.Errorf("%d of 200 updates are there", got)
		}
	})
	withCounters(t, "through a silence", func(a, b counter) {
		b.value()
		a.add()
		a.cutOff()
		b.take(true)
		if got := b.value(); got != 1 {
			b.Errorf("the next holder reads %d", got)
		}
	})
	withCounters(t, "when it becomes a read lock", func(a, b counter) {
		b.value()
		a.take(true)
		write(a, a.data, []byte{1}, jobSize-1)
		a.take(false)
		b.take(false)
		if got := b.value(); got != 1 {
			b.Errorf("the next holder reads %d", got)
		}
	})
}

func TestALockThatStaysCommitsNothing(t *testing.T) {
	withRivals(t, "one machine", func(r *rivals) {
		c := counter{r, r.a, create(r, r.a, "lock"), create(r, r.a, "data")}
		defer c.lock.Release(bg, 0)
		defer c.data.Release(bg, 0)
		write(r, c.data, make([]byte, jobSize), 0)
		c.add()
		before := r.c.Chunks.Writes.Load()
		waited := r.waits(func() error {
			for range 100 {
				c.add()
			}
			return nil
		})
		if uploads := r.c.Chunks.Writes.Load() - before; waited || uploads > 0 {
			r.Errorf("100 updates took %d uploads, and waited for a commit: %v", uploads, waited)
		}
	})
}

// The next session sends the marker before it can commit the bytes.
func TestAMarkerOfAnExpiredSessionCarriesTheBytes(t *testing.T) {
	for name, known := range map[string]bool{"new file": false, "file that the leader knows": true} {
		withSilence(t, name, func(s *silence) {
			r := &rivals{T: s.T, c: s.c, a: s.a, b: s.b, cut: &s.cut}
			r.slowUploads(300 * time.Millisecond)
			lock := create(r, s.a, "lock")
			defer lock.Release(bg, 0)
			r.ok(s.a.SetLock(bg, lock.Ino(), posixLock(1, true), false))
			ctx := asThread(100) // it has no lock
			_, f, err := s.a.Create(ctx, vfs.NewNode{Parent: s.dir, Name: "job"}, readWrite, false)
			r.ok(err)
			if known {
				r.ok(s.a.Sync(bg))
			}
			_, err = f.WriteAt(ctx, pattern(jobSize, 1), 0, vfs.WriteFlags{})
			r.ok(errors.Join(err, f.Release(ctx, 0)))
			_, f, err = s.a.Create(ctx, vfs.NewNode{Parent: s.dir, Name: "done"}, readWrite, false)
			r.ok(errors.Join(err, f.Release(ctx, 0)))
			s.cut.Store(true)
			r.ok(s.b.SetLock(bg, lock.Ino(), posixLock(2, true), true))
			s.cut.Store(false)
			for began := time.Now(); !r.hasJobIfSignalled(s.dir, "done", "job"); time.Sleep(5 * time.Millisecond) {
				if time.Since(began) > 10*time.Second {
					r.Fatal("the marker does not arrive after the silence")
				}
			}
		})
	}
}

// NFS, a mapping or honeyant cp has written the file, so nobody knows under which lock.
func TestAFileOfUnknownAuthorsThatWaitsHoldsNoUnlock(t *testing.T) {
	withWaiting(t, storeFaults[0], func(r *waitingRig) {
		holder := asThread(100)
		lock := r.create(r.plain, vfs.OpenFlags{})
		defer lock.Release(bg, 0)
		r.ok(r.v.Sync(bg))
		other, _ := r.c.OpenLeased(r.T, nil)
		r.ok(r.v.SetLock(holder, lock.Ino(), posixLock(1, true), false))
		r.fail()
		r.leave(r.strict, 1, jobSize)
		r.ok(r.v.Unlock(holder, lock.Ino(), posixLock(1, true)))
		began := time.Now()
		r.ok(other.SetLock(bg, lock.Ino(), posixLock(2, true), true))
		if took := time.Since(began); took > 4*time.Second {
			r.Errorf("the next holder waited for %v", took)
		}
		r.ok(other.Unlock(bg, lock.Ino(), posixLock(2, true)))
	})
}
