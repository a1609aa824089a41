package kernelcache

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// steadyFile never changes.
type steadyFile struct{ leased *atomic.Bool }

func (steadyFile) State() State                   { return State{} }
func (steadyFile) Settled() (honeyant.Attr, bool) { return honeyant.Attr{}, true }
func (steadyFile) Private() bool                  { return false }
func (f steadyFile) Leased() bool                 { return f.leased.Load() }

func TestFollowingManyFiles(t *testing.T) {
	const files = mostFollowed + 10
	for name, c := range map[string]struct {
		answer  error
		dropped int
		goesOn  bool
	}{
		"no leases": {dropped: 10, goesOn: true},
		"no leader": {answer: errors.New("unavailable"), goesOn: true},
		"deleted":   {answer: ErrUnknown, dropped: 10},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fakeKernel{state: c.answer}
				k, file := newFake(f), steadyFile{new(atomic.Bool)}
				var all []*Handle
				for i := range files {
					h := &Handle{File: file, Ino: honeyant.Ino(100 + i), Read: true}
					k.carry(k.Open(h, 1))
					k.carry(k.AfterRead(h, Transfer{}, 0))
					all = append(all, h)
				}
				time.Sleep(followDelay)
				synctest.Wait()
				first := f.asked.Load()
				time.Sleep(3 * followDelay)
				synctest.Wait()
				if goesOn := f.asked.Load() > first; len(f.unstored) != c.dropped || goesOn != c.goesOn || first > mostFollowed {
					t.Errorf("%d files lost their pages; %d requests in the first round, %d in all", len(f.unstored), first, f.asked.Load())
				}
				for _, h := range all {
					k.Close(h)
				}
				time.Sleep(2 * followDelay)
			})
		})
	}
}
