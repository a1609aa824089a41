package kernelcache

import (
	"errors"
	"time"

	"github.com/honeyant/honeyant"
)

// Op is the kind of an Action.
type Op uint8

const (
	// ExpireName makes the kernel look up Name in the directory Ino again. It may wait for that
	// directory's lock. It returns ErrUnknown if the kernel has no such name.
	ExpireName Op = iota
	// ExpireAttrs makes the kernel ask for the attributes of Ino again, and discard the replies in
	// flight. It returns ErrUnknown if the kernel has no such inode, though it may still create one
	// from such a reply.
	ExpireAttrs
	// ExpireListing drops the listing and the attributes of the directory Ino.
	ExpireListing
	// DropPages drops Size bytes of pages from Off on, or all from there if Size is 0. Like the
	// next two, it waits for the requests on these pages.
	DropPages
	// PushPages gives the kernel Data as whole pages at Off.
	PushPages
	// RaiseSize makes the kernel's size at least Size. Unless Busy, no page is in use.
	RaiseSize
	// NudgeSize opens the file and reads at Size. It returns ErrLarger if it gets a byte. Threads
	// may have the file open.
	NudgeSize
	// NudgeMtime makes the kernel send a SETATTR that changes nothing (see Cache.MtimeNudged).
	NudgeMtime
	// Load fetches the state of an inherited File.
	Load
	// CheckName asks the volume whether Name in the directory Ino leads to Child, or is missing if
	// that is 0. It returns ErrChanged if not, and ErrUnleased if no lease keeps it so.
	CheckName
	// CheckLease is CheckName without a request. It returns ErrUnleased unless a lease says so.
	CheckLease
	// ListNames calls Emit for the entries of the directory Ino in order, until that returns false.
	ListNames
	// Revalidate fetches the state of the open file Ino. It returns ErrUnknown if that is gone.
	Revalidate
	// Start carries out Plan in the background, after Time.
	Start
	// Wait returns when Done is closed, or ErrLate after Time. A Time of 0 sets no limit.
	Wait
)

// Action is one thing to do for the cache. Its Op says which fields count.
type Action struct {
	Op        Op
	Busy      bool
	Ino       honeyant.Ino
	Name      string
	Child     honeyant.Ino
	Emit      func(name string, ino honeyant.Ino, cookie uint64) bool
	Off, Size uint64
	Data      []byte
	Threads   [2]uint32
	File      File
	Plan      Plan
	Done      <-chan struct{}
	Time      time.Duration
}

// Results of actions. Any other error of a notification means that the connection has ended.
var (
	ErrUnknown  = errors.New("the kernel does not know the inode")
	ErrLarger   = errors.New("the kernel still has a larger size")
	ErrChanged  = errors.New("the name has changed")
	ErrUnleased = errors.New("no lease covers the name")
	ErrLate     = errors.New("the kernel does not drop the pages of a file in time")
)

// Plan is the actions that an event calls for. It hands them to do in order, since the result of
// one decides the next. The request is answered after that. A nil Plan has no actions.
type Plan func(do Do) error

// Do carries out an action.
type Do func(Action) error

// Run carries out the plan.
func (p Plan) Run(do Do) error {
	if p == nil {
		return nil
	}
	return p(do)
}

// then returns the plan of p followed by next, with the result of next.
func (p Plan) then(next Plan) Plan {
	if p == nil {
		return next
	}
	return func(do Do) error {
		_ = p(do)
		return next.Run(do)
	}
}

// one returns the plan of a single action.
func one(a Action) Plan { return func(do Do) error { return do(a) } }

// start runs fn in the background. All that waits for pages runs there: the kernel waits for
// READs that the thread of a request may have to answer.
func (do Do) start(fn func(Do)) {
	_ = do(Action{Op: Start, Plan: func(do Do) error { fn(do); return nil }})
}

// wait returns at once if done is nil.
func (do Do) wait(done <-chan struct{}, patience time.Duration) error {
	if done == nil {
		return nil
	}
	return do(Action{Op: Wait, Done: done, Time: patience})
}

func (do Do) pause(d time.Duration) {
	if d > 0 {
		_ = do(Action{Op: Wait, Time: d})
	}
}

// busy counts work in progress. A lock of its owner guards it.
type busy struct {
	n    int
	done chan struct{}
}

func (b *busy) begin() { b.n++ }

func (b *busy) end() {
	b.n--
	if b.n == 0 && b.done != nil {
		close(b.done)
		b.done = nil
	}
}

// ended returns a channel that is closed when no work is in progress, or nil if none is.
func (b *busy) ended() <-chan struct{} {
	if b.n > 0 && b.done == nil {
		b.done = make(chan struct{})
	}
	return b.done
}
