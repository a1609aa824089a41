// This file watches the writes of one run of a command. The runner learns of the command's end only
// after its last writes are in the record, since many programs save their state as they stop.

package supervisor

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// readPace is the time between reads of the writes. The kernel merges those to one file. The
	// runner wakes at these times anyway, for its reports.
	readPace = worker.Pulse / 2
	// saveDeadline bounds a try to record them.
	saveDeadline = 10 * time.Second
	// stampSlack allows for file systems with coarse times.
	stampSlack = 2 * time.Second
)

// engineClients start containers, whose writes are not the command's.
var engineClients = []string{"docker", "docker-compose", "podman", "nerdctl"}

// run is one run of the command.
type run struct {
	*failover.Guard
	data    *DataWatch
	uid     uint32 // of the command
	started time.Time
	ended   chan failover.Outcome
	over    atomic.Bool
	moving  atomic.Bool // restartForMove runs

	answered chan struct{} // see DataWatch.Answered

	// Only watch uses these.
	socket   int
	message  [32 << 10]byte
	watcher  *writeWatcher
	written  map[string]witness // by the paths of the items that this run has added
	lastRead time.Time          // the beginning of that, or of the run

	mu    sync.Mutex
	facts facts
}

// witness is why an item is listed.
type witness struct {
	file  string
	since time.Time // before the first write
}

// facts is what is known of a run.
type facts struct {
	launched
	began   bool
	client  string // one of engineClients that a plain command has run
	unseen  error  // why the layers of its containers are not known
	unsaved error  // why an image is not in the colony

	condition compose.Condition // of an application's containers
}

func (r *run) learn(edit func(*facts)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	edit(&r.facts)
}

func (r *run) known() facts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.facts
}

// Start is failover.StartGuard, by way of Launch, for a version of the definition.
func (k *DataWatch) Start(version uint64, spec failover.GuardSpec, lock *failover.Lock, until time.Time) (failover.Process, error) {
	l := launch{Service: k.Service, Program: spec.Path, Args: spec.Args, LowPort: spec.LowPort, Port: k.copyPort}
	l.Version, l.User, l.UserEnv = version, spec.User, spec.UserEnv
	text, err := json.Marshal(l)
	if err != nil {
		return nil, err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	theirs := os.NewFile(uintptr(pair[1]), "runner")
	defer theirs.Close()
	spec.Path, spec.Args = proc.Self.Program(), []string{os.Args[0], LaunchArgument}
	spec.User, spec.UserEnv = nil, []string{launchVariable + "=" + string(text)}
	spec.Containers = k.Protect(spec.Containers).OfCopy(k.Release)
	spec.Pass(theirs)
	r := &run{data: k, uid: l.uid(), ended: make(chan failover.Outcome, 1), socket: pair[0], written: map[string]witness{}, lastRead: time.Now()}
	r.started = r.lastRead
	r.answered = make(chan struct{}, 1)
	k.run.Store(r)
	r.Guard, err = failover.StartGuard(spec, lock, until)
	if err != nil {
		r.close()
		return nil, err
	}
	go r.watch()
	return r, nil
}

// Ended implements failover.Process.
func (r *run) Ended() <-chan failover.Outcome { return r.ended }

func (r *run) close() {
	_ = unix.Close(r.socket) // nothing was written
	if r.watcher != nil {
		r.watcher.Close()
	}
	r.over.Store(true)
}

func (r *run) watch() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	reads, checks := time.NewTimer(worker.UntilNext(readPace)), worker.After(checkPace)
	for {
		select {
		case <-reads.C:
			reads.Reset(worker.UntilNext(readPace))
			r.read(ctx)
			if r.known().began && r.data.record.Load().Move && !r.data.Release.InCopies() && !r.moving.Load() {
				r.moving.Store(true)
				go r.restartForMove(ctx)
			}
		case <-r.answered:
			r.read(ctx) // until then, it counts as preparing
			wait.Wake(r.data.Wake)
		case <-checks:
			checks = worker.After(checkPace)
			r.read(ctx) // a file may only have been renamed
			r.forgetDeleted(ctx)
		case out := <-r.Guard.Ended():
			cancel()
			r.read(ctx)
			last, stop := context.WithTimeout(context.Background(), saveDeadline)
			if !out.Killed {
				r.forgetDeleted(last)
				r.followTags(last)
				if f := r.known(); f.began && f.Failure == "" {
					_ = r.data.noteLayers(last) // the containers are kept in any case
				}
			}
			if !out.Killed && out.Code == 0 && r.data.line() != nil {
				out.Crash = ownProject(&r.data.Service).LastCrash(last, r.started)
			}
			stop()
			forgetCopy(&r.data.Service)
			r.close()
			if failure := r.known().Failure; failure != "" && !out.Killed {
				out.Error = failure
			}
			r.ended <- out
			return
		}
	}
}

// receive takes an answer of Launch, if there is one. A failed exec makes a second.
func (r *run) receive(ctx context.Context) (got bool) {
	control := make([]byte, unix.CmsgSpace(2*4))
	n, controlled, _, _, err := unix.Recvmsg(r.socket, r.message[:], control, unix.MSG_DONTWAIT|unix.MSG_CMSG_CLOEXEC)
	var answer launched
	if err != nil || json.Unmarshal(r.message[:n], &answer) != nil {
		return false
	}
	rights, _ := unix.ParseSocketControlMessage(control[:controlled]) // the kernel has made it
	for i := range rights {
		fds, _ := unix.ParseUnixRights(&rights[i]) // as above
		r.watcher = watchWrites(fds)
	}
	soon, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveDeadline)
	defer cancel()
	_ = r.data.refresh(soon) // Launch has changed it; at worst, follow brings that later
	r.learn(func(f *facts) { f.launched, f.began = answer, true })
	if answer.Failure == "" && len(r.data.Command) > 0 {
		go r.watchContainers(ctx)
	}
	if answer.Failure == "" && r.data.isApp() {
		go r.data.servePreparations(ctx, r.uid)
	}
	if answer.Failure == "" && r.data.isApp() && r.data.line() != nil {
		go r.watchHealth(ctx)
	}
	return true
}

func (r *run) read(ctx context.Context) {
	for more := true; more; {
		more = r.receive(ctx)
	}
	k := r.data
	if r.watcher != nil {
		since := r.lastRead.Add(-stampSlack)
		r.lastRead = time.Now()
		files, programs, err := r.watcher.Read()
		if err != nil {
			r.learn(func(f *facts) { f.Unwatched = err.Error() })
		}
		for _, file := range files {
			r.noteWrite(file, since)
		}
		for _, program := range programs {
			if name := filepath.Base(program); slices.Contains(engineClients, name) {
				r.learn(func(f *facts) { f.client = name })
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveDeadline)
	defer cancel()
	k.save(ctx)
}

func (k *DataWatch) skips(file string) bool {
	return spec.IsScratchPlace(file) || spec.KeyWithin(file, k.record.Load().Ignored...)
}

// noteWrite lists the item of a file that is gone too: it may have been renamed.
func (r *run) noteWrite(file string, since time.Time) {
	k := r.data
	if k.skips(file) || k.record.Load().Find(k.Self, file) != nil {
		return
	}
	if info, err := os.Lstat(file); err == nil && spec.IsScratchFile(file, info.Mode(), info.Size()) {
		return
	}
	item := k.itemOf(file)
	for path, earlier := range r.written {
		if spec.KeyWithin(path, item.Path) && earlier.since.Before(since) {
			since = earlier.since
		}
	}
	for _, known := range k.record.Load().On(k.Self) { // the item takes the place of those within it
		if _, own := r.written[known.Key()]; !own && spec.KeyWithin(known.Key(), item.Path) {
			since = time.Time{}
		}
	}
	r.written[item.Path] = witness{file, since}
	k.note(item)
}

// forgetDeleted lets no temporary or ignored file bind the service. An earlier run's item stays:
// its disk may just not be mounted.
func (r *run) forgetDeleted(ctx context.Context) {
	k := r.data
	if len(k.noted()) > 0 { // they would come back
		return
	}
	for path, w := range r.written {
		if findData(w.file, time.Time{}, k.skips) == "" {
			w.file = findData(path, w.since, k.skips)
		}
		if w.file != "" {
			r.written[path] = w
			continue
		}
		err := k.edit(ctx, func(record *spec.DataRecord) { record.Drop(k.Self, path) })
		if err == nil {
			delete(r.written, path)
		}
	}
}

func (r *run) describe(report *spec.ServiceReport, record *spec.DataRecord) {
	if r.over.Load() {
		return
	}
	k, f := r.data, r.known()
	report.Preparing = !f.began || r.moving.Load()
	describeHealth(report, k.Release.App, f.condition)
	add := func(text, do string) {
		report.LocalData = append(report.LocalData, spec.Problem{Text: text, Do: do})
	}
	vouch := "you know that all its data are in the colony: " + k.step("--ignore", "/")
	switch {
	case len(k.Command) == 0 || slices.Contains(record.Ignored, "/"): // a recipe names its directory
	case f.client != "":
		add("it runs "+f.client+", whose volumes and images are not known", "Make `docker compose up` itself the command. Or, if "+vouch)
	case f.Unwatched != "":
		add("its writes to the disk of "+k.Self.Name+" cannot be watched: "+f.Unwatched, "If "+vouch)
	}
	if f.unseen != nil && !slices.Contains(record.Ignored, "/") {
		add("what its containers have outside their volumes is not known: "+f.unseen.Error(), "It is asked again. Or, if "+vouch)
	}
	if f.unsaved != nil {
		add("an image is only on the disk of "+k.Self.Name+": "+f.unsaved.Error(), "Make room in the colony, or use an image from a registry")
	}
}
