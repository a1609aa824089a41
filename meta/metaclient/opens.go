package metaclient

import (
	"sync"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// openFiles tracks the session's open files. Releases are collected and sent periodically, so a
// file that is reopened before then needs none. Safe for concurrent use.
type openFiles struct {
	mu       sync.Mutex // guards all below
	stamp    uint64
	files    map[lease.OpenFile]*fileOpens
	released map[lease.OpenFile]struct{} // closed, but perhaps still registered at the leader
	under    *sync.WaitGroup             // opens in flight since the last call of before
}

// fileOpens counts one file's opens.
type fileOpens struct {
	count, underWay int
	said            bool // the leader has confirmed the open
	maybe           bool // the leader may have registered it
}

func newOpenFiles() *openFiles {
	return &openFiles{files: map[lease.OpenFile]*fileOpens{}, released: map[lease.OpenFile]struct{}{}, under: new(sync.WaitGroup)}
}

// begin records a call in flight that may open a file, and returns its stamp. f is nil if the inode
// is not known yet. The caller runs end when the call is over.
func (o *openFiles) begin(f *lease.OpenFile) (stamp uint64, end func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	under := o.under
	under.Add(1)
	if f == nil {
		o.stamp++
		return o.stamp, under.Done
	}
	e := o.entry(*f)
	e.underWay++
	e.maybe = true
	o.stamp++
	return o.stamp, func() {
		o.mu.Lock()
		e.underWay--
		o.settle(*f, e)
		o.mu.Unlock()
		under.Done()
	}
}

// next returns a new stamp.
func (o *openFiles) next() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stamp++
	return o.stamp
}

func (o *openFiles) entry(f lease.OpenFile) *fileOpens {
	e := o.files[f]
	if e == nil {
		_, maybe := o.released[f]
		e = &fileOpens{maybe: maybe}
		o.files[f] = e
	}
	delete(o.released, f)
	return e
}

// opened counts an open that the leader has confirmed.
func (o *openFiles) opened(f lease.OpenFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e := o.entry(f)
	e.count++
	e.said = true
}

// unwanted records that the leader may have registered a file that no caller opened, so that it is
// released.
func (o *openFiles) unwanted(f lease.OpenFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if e := o.files[f]; e == nil {
		o.released[f] = struct{}{}
	} else {
		e.maybe = true
	}
}

// close undoes one open.
func (o *openFiles) close(f lease.OpenFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if e := o.files[f]; e != nil && e.count > 0 {
		e.count--
		o.settle(f, e)
	}
}

// settle queues a file for release once it is closed and has no call in flight.
func (o *openFiles) settle(f lease.OpenFile, e *fileOpens) {
	if e.count == 0 && e.underWay == 0 && o.files[f] == e {
		delete(o.files, f)
		if e.said || e.maybe {
			o.released[f] = struct{}{}
		}
	}
}

// takeReleased removes and returns the queued releases.
func (o *openFiles) takeReleased() []meta.ReleasedFile {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.released) == 0 {
		return nil
	}
	o.stamp++
	list := make([]meta.ReleasedFile, 0, len(o.released))
	for f := range o.released {
		list = append(list, meta.ReleasedFile{OpenFile: f, Stamp: o.stamp})
		delete(o.released, f)
	}
	return list
}

// keepReleased queues releases again that could not be sent.
func (o *openFiles) keepReleased(list []meta.ReleasedFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range list {
		if e := o.files[f.OpenFile]; e != nil {
			e.maybe = true
		} else {
			o.released[f.OpenFile] = struct{}{}
		}
	}
}

// before returns a WaitGroup for the opens that are in flight now. Later opens join a new one.
func (o *openFiles) before() *sync.WaitGroup {
	o.mu.Lock()
	defer o.mu.Unlock()
	under := o.under
	o.under = new(sync.WaitGroup)
	return under
}

// list starts a report of all open files.
func (o *openFiles) list() *saying {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := make([]lease.OpenFile, 0, len(o.files))
	for f := range o.files {
		all = append(all, f)
	}
	return o.say(all)
}

// len returns how many files are open.
func (o *openFiles) len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.files)
}

// isReleased reports whether f is closed, but perhaps still registered at the leader.
func (o *openFiles) isReleased(f lease.OpenFile) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, released := o.released[f]
	return released
}
