// A machine that would start without the service's data must not stand by.
//
// If the leader is unreachable, this machine is not marked as unfit. Launch checks the record
// again.

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// checkPace is the time between checks while the record stays the same.
const checkPace = 5 * time.Second

const waitStep = "Wait, and then see: honeyant service ls"

// errNoUser is a lack that the Host reports.
var errNoUser = errors.New("the user is missing")

// DataWatch is the runner's part. It implements Data.
type DataWatch struct {
	Service
	// Credential returns the Service's User and UserEnv for the user of a definition.
	Credential func(user string) (*syscall.Credential, []string, error)
	// Restart ends the runner, whose supervisor then starts the next.
	Restart func()
	// Wake is the Standby's. It may be nil.
	Wake chan<- struct{}

	copyPort int // see compose.App
	record   atomic.Pointer[spec.DataRecord]
	run      atomic.Pointer[run] // the latest

	// Only the goroutine of Lacks and Describe uses these.
	checked   *spec.DataRecord
	checkedAt time.Time
	verdict   checkResult
	compared  string // the record's Moved, when the directory last agreed with it
	engine    engineCheck

	mu      sync.Mutex
	unsaved spec.DataRecord // the items that the colony has yet to learn of
}

// checkResult is the outcome of a check.
type checkResult struct {
	lacks, doubts          []spec.Problem
	ready, tried, fetching bool
}

func lacking(text, do string) checkResult {
	return checkResult{lacks: []spec.Problem{{Text: text, Do: do}}}
}

// unexamined keeps a machine from standing by. Only a wait for the colony ends by itself.
func unexamined(err error) checkResult {
	if errors.Is(err, honeyant.Unavailable) || err == errNoUser {
		return checkResult{}
	}
	return lacking("its data and images cannot be checked: "+honeyant.Plain(err), "Run there: honeyant doctor")
}

// open learns who this machine is, and begins to follow the record.
func (k *DataWatch) open(ctx context.Context, def *spec.Service) (err error) {
	k.Command, k.Release, k.Opening = def.Command, def.Release, def.Opening()
	if def.User != "" && k.line() != nil {
		k.User, k.UserEnv, err = k.Credential(def.User)
		if err != nil {
			return errNoUser
		}
	}
	if err := learnSelf(ctx, &k.Service); err != nil {
		return err
	}
	if err := k.introduce(ctx); err != nil {
		return err
	}
	if err := k.refresh(ctx); err != nil {
		return err
	}
	go registry.Client{Call: k.Call}.Follow(ctx, spec.DataKey(k.Path), k.refresh, nil)
	return nil
}

// refresh never replaces a record by one that was read earlier.
func (k *DataWatch) refresh(ctx context.Context) error {
	for {
		before := k.record.Load()
		r, err := k.Load(ctx)
		if err != nil {
			return err
		}
		stored := k.record.CompareAndSwap(before, r)
		if stored {
			return nil
		}
	}
}

// edit changes the record, and the DataWatch's copy of it.
func (k *DataWatch) edit(ctx context.Context, edit func(*spec.DataRecord)) error {
	if _, err := k.change(ctx, edit); err != nil {
		return err
	}
	return k.refresh(ctx)
}

// note takes an item for the next save.
func (k *DataWatch) note(item spec.DataItem) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unsaved.Add(item)
}

func (k *DataWatch) noted() []spec.DataItem {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.unsaved.Local)
}

// save keeps the items for the next call if it fails.
func (k *DataWatch) save(ctx context.Context) {
	items := k.noted()
	if len(items) == 0 {
		return
	}
	err := k.edit(ctx, func(r *spec.DataRecord) {
		for _, item := range items {
			r.Add(item)
		}
	})
	if err != nil {
		return
	}
	k.Say("it keeps data on this machine's disk, and so runs only here: " + spec.NameItems(items))
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unsaved.Local = slices.DeleteFunc(k.unsaved.Local, func(i spec.DataItem) bool { return slices.Contains(items, i) })
}

// Lacks returns why the service must not start here.
func (k *DataWatch) Lacks(ctx context.Context, def *spec.Service) []spec.Problem {
	if k.record.Load() == nil {
		if err := k.open(ctx, def); err != nil {
			return unexamined(err).lacks
		}
	}
	k.save(ctx)
	r := k.record.Load()
	waits := !k.verdict.ready && len(k.verdict.lacks) == 0 || len(k.engine.fetching) > 0
	if r != k.checked || waits || time.Since(k.checkedAt) >= checkPace {
		v, err := k.check(ctx)
		if err == nil {
			k.verdict = v
		} else if !k.verdict.ready && !errors.Is(err, honeyant.Unavailable) {
			k.verdict = unexamined(err)
		}
		k.checked, k.checkedAt = r, time.Now()
	}
	return k.verdict.lacks
}

func (k *DataWatch) check(ctx context.Context) (v checkResult, err error) {
	v.ready = true
	if k.line() != nil {
		v, err = k.checkProject(ctx)
	}
	r := k.record.Load()
	if other, barred := bars(&k.Service, r); barred {
		text := fmt.Sprintf("its data are on the disk of %s: %s", other.Name, spec.NameItems(r.On(other)))
		if r.Move {
			text = fmt.Sprintf("%s is moving its data into the colony", other.Name)
		}
		return k.awaiting(ctx, other, text)
	}
	// A look at the directory each time would take leases from the owner.
	if moved := fmt.Sprint(r.Moved); moved != k.compared {
		lack, err := k.checkMoved(r)
		if lack != nil {
			return lacking(lack.Text, lack.Do), nil
		}
		if err == nil {
			k.compared = moved
		}
	}
	return v, err
}

// awaiting is the verdict while another machine has the data. It advises to give them up only if
// that machine is down, or if both have some.
func (k *DataWatch) awaiting(ctx context.Context, other spec.DataMachine, text string) (checkResult, error) {
	r := k.record.Load()
	o, err := k.owner(ctx)
	runs := o.Node == other.ID && !o.Silent
	if runs && r.Move {
		return lacking(text, waitStep), nil
	}
	if err != nil || runs {
		return lacking(text, k.stepFor(r, r.On(other))), err
	}
	var machines []spec.Machine
	err = spec.HostingMachinesMethod.Query(ctx, k.call, &machines)
	switch {
	case !slices.ContainsFunc(machines, func(m spec.Machine) bool { return m.ID == other.ID && m.Up }):
		return lacking(text, fmt.Sprintf("Bring %s back. Or start without those data: %s", other.Name, k.step("--abandon", other.Name))), err
	case len(r.On(k.Self)) > 0:
		return lacking(text, fmt.Sprintf("%s has some too. If those are the right ones: %s", k.Self.Name, k.step("--abandon", other.Name))), err
	}
	return lacking(text, fmt.Sprintf("Let it run on %s. See what that lacks: honeyant service ls", other.Name)), err
}

func (s *Service) stepFor(r *spec.DataRecord, items []spec.DataItem) string {
	inLayer := slices.IndexFunc(items, spec.DataItem.InLayer)
	if inLayer >= 0 && r.Disposable() {
		return spec.DatabaseStep(s.Dir, items[inLayer])
	}
	if inLayer >= 0 {
		return spec.MoveDataStep(s.Dir) + ". Or, if containers may lose what is outside their volumes: " + s.step("--disposable")
	}
	if len(items) == 0 || slices.ContainsFunc(items, func(i spec.DataItem) bool { return !i.Fixed }) {
		return spec.MoveDataStep(s.Dir)
	}
	return "They cannot be moved as they are. See: honeyant help failover#data-that-cannot-be-moved"
}

// Runs reports whether the machine has the service's processes.
func (k *DataWatch) Runs() bool {
	r := k.run.Load()
	return r != nil && !r.over.Load()
}

// Answered is for failover.Health. Visitors wait until the machine's report tells of that answer.
func (k *DataWatch) Answered() {
	if r := k.run.Load(); r != nil {
		wait.Wake(r.answered)
	}
}

// Describe completes a report.
func (k *DataWatch) Describe(report *spec.ServiceReport) {
	report.Watches, report.Tried = true, k.verdict.tried
	report.Preparing = k.verdict.fetching || !k.verdict.ready && len(report.Lacks) == 0
	report.Doubts = slices.Clone(k.verdict.doubts)
	r := k.record.Load()
	if r == nil {
		return
	}
	if items := append(r.On(k.Self), k.noted()...); len(items) > 0 && r.Last.ID == k.Self.ID {
		report.LocalData = append(report.LocalData, spec.Problem{
			Text: fmt.Sprintf("it keeps data on the disk of %s: %s", k.Self.Name, spec.NameItems(items)), Do: k.stepFor(r, items)})
	}
	if other, found := r.Other(k.Self); found && r.Last.ID == k.Self.ID {
		report.LocalData = append(report.LocalData, spec.Problem{
			Text: fmt.Sprintf("it has left data on the disk of %s, and runs without them: %s", other.Name, spec.NameItems(r.On(other))),
			Do:   "Copy what you need from there. Then: " + k.step("--abandon", other.Name)})
	}
	if r.Unwatched && r.Last.ID == k.Self.ID && !slices.Contains(r.Ignored, "/") {
		report.LocalData = append(report.LocalData, k.unwatchedPast())
	}
	if latest := k.run.Load(); latest != nil {
		latest.describe(report, r)
	}
}
