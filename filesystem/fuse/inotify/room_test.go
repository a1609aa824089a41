package inotify_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/inotify"
)

func creations(who ...inotify.Watcher) inotify.Watch {
	return inotify.Watch{Mask: unix.IN_CREATE, By: who}
}

// filled makes a directory with so many files.
func (r *rig) filled(name string, files int) honeyant.Ino {
	dir := r.mkdir(r.dir, name)
	r.in(dir, func() {
		for i := range files {
			r.write(r.there, fmt.Sprint(i), "")
		}
	})
	return dir
}

func (r *rig) unfit(want ...honeyant.Ino) {
	r.Helper()
	if got := r.tracker.Unfit(r.Context()); !slices.Equal(got, want) {
		r.Fatalf("%v do not fit, want %v", got, want)
	}
}

func TestTheDirectoryThatOutgrowsTheLimitIsGivenUp(t *testing.T) {
	simulateWith(t, 100, func(r *rig) {
		inbox, home := r.filled("inbox", 1), r.filled("home", 90)
		r.watchQuietly(creations(by(0, 1)...), inbox)
		r.watchQuietly(creations(by(1000, 2)...), home)
		r.unfit()
		r.in(home, func() {
			for i := range 20 {
				r.create(fmt.Sprint("more", i))
			}
		})
		r.put(inbox, "new")
		r.hears("create inbox/new")
		r.unfit(home)

		r.mu.Lock()
		r.watches = nil // its program has ended
		r.mu.Unlock()
		r.unfit()
	})
}

func TestManySmallWatchesLeaveOthersTheirShare(t *testing.T) {
	for name, others := range map[string]func(i int) []inotify.Watcher{
		"another user":              func(int) []inotify.Watcher { return by(1000, 2) },
		"another user's processes":  func(i int) []inotify.Watcher { return by(1000, int32(2+i)) },
		"the user's other programs": func(int) []inotify.Watcher { return by(0, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			simulateWith(t, 100, func(r *rig) {
				inbox := r.filled("inbox", 40) // the largest directory
				var small []honeyant.Ino
				for i := range 120 {
					small = append(small, r.filled(fmt.Sprint(i), i%2))
				}
				time.Sleep(3 * time.Second)
				for i, dir := range small {
					r.addWatch(creations(others(i)...), dir)
				}
				r.hears()
				r.watchQuietly(creations(by(0, 1)...), inbox)
				r.put(inbox, "new")
				r.hears("create inbox/new")
				if unfit := r.tracker.Unfit(r.Context()); len(unfit) < 60 || slices.Contains(unfit, inbox) {
					r.Errorf("%v do not fit", unfit)
				}
			})
		})
	}
}

func TestASharedWatchIsAsSafeAsItsSafestUser(t *testing.T) {
	simulateWith(t, 100, func(r *rig) {
		inbox, a, b := r.filled("inbox", 45), r.filled("a", 30), r.filled("b", 35)
		r.watchQuietly(creations(slices.Concat(by(0, 1), by(1000, 2))...), inbox)
		r.watchQuietly(creations(by(1000, 2)...), a, b)
		r.put(inbox, "new")
		r.hears("create inbox/new")
		r.unfit(b)
	})
}
