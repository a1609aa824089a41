package daemon

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/cluster/health"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	longjob "github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// leadership holds the parts that run only on the leader: operation evaluation, the node tracker,
// maintenance jobs and voter selection. Consensus calls begin and end, never concurrently.
type leadership struct {
	ctx    context.Context // ends when the node closes
	log    *slog.Logger
	leader interface {
		Lead(ctx context.Context, term uint64) error
		Epoch() (uint64, bool)
		EpochOpened() <-chan struct{}
	}
	tracker interface {
		Lead(epoch uint64)
		Resign()
	}
	quorum interface {
		HandOver(context.Context, honeyant.NodeID) error
		TransferLeadership(context.Context) error
	}
	exams   examinerNeeds
	vet     func(context.Context)       // comes before the first epoch of a term
	prepare func(context.Context) error // comes before anything is served in an epoch
	hire    func(context.Context) (staff, error)

	examiner atomic.Pointer[examiner] // nil while this node does not lead
	overdue  int                      // missed deadlines since its last epoch; only for expectEpoch

	mu sync.Mutex // guards the fields below
	staff
	stop context.CancelFunc
	done sync.WaitGroup
}

// staff are the jobs of one epoch.
type staff struct {
	service *maintenance.Service
	backup  *backup.Maker
	keeper  *snapshot.Manager
	watcher *alerts.Watcher
	referee *consistency.Referee
	voters  *worker.Group
	long    *longjob.Table // of commands
}

func (l *leadership) begin(term uint64) {
	l.end()
	ctx, stop := context.WithCancel(l.ctx)
	l.mu.Lock()
	l.stop = stop
	l.mu.Unlock()
	e := newExaminer(ctx, l.exams, term)
	l.examiner.Store(e)
	l.done.Go(e.run)
	l.done.Go(func() { l.expectEpoch(ctx) })
	l.done.Add(2)
	go func() {
		defer l.done.Done()
		l.vet(ctx)
		l.leader.Lead(ctx, term)
	}()
	go func() {
		defer l.done.Done()
		l.monitorEpoch(ctx)
	}()
}

// end stops all of it and waits.
func (l *leadership) end() {
	l.mu.Lock()
	stop := l.stop
	l.stop = nil
	l.mu.Unlock()
	if stop != nil {
		l.examiner.Store(nil)
		stop()
		l.done.Wait()
	}
}

// monitorEpoch runs the leader's helpers under each epoch that opens.
func (l *leadership) monitorEpoch(ctx context.Context) {
	var present uint64
	defer l.retire()
	for {
		if epoch, ok := l.leader.Epoch(); ok && epoch != present && l.prepare(ctx) == nil {
			l.retire()
			present = epoch
			l.tracker.Lead(epoch)
			if err := l.employ(ctx); err != nil {
				l.log.Error("cannot start the leader's background jobs", "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-l.leader.EpochOpened():
		}
	}
}

// employ starts the jobs of an epoch.
func (l *leadership) employ(ctx context.Context) error {
	hired, err := l.hire(ctx)
	hired.long = longjob.NewTable(ctx)
	l.mu.Lock()
	l.staff = hired
	l.mu.Unlock()
	return err
}

// retire ends the jobs of an epoch.
func (l *leadership) retire() {
	l.mu.Lock()
	service, group, long, maker := l.service, l.voters, l.long, l.backup
	l.staff = staff{}
	l.mu.Unlock()
	l.tracker.Resign()
	if long != nil {
		long.Close()
	}
	if service != nil {
		service.Close()
	}
	maker.Close()
	if group != nil {
		group.Close()
	}
}

// Jobs are the maintenance jobs if this node leads.
func (l *leadership) Jobs() (*maintenance.Service, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.service, l.service != nil
}

// longCommands returns the table of long commands, or nil if this node does not lead.
func (l *leadership) longCommands() *longjob.Table {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.long
}

// Backups returns the backup job if this node leads.
func (l *leadership) Backups() (*backup.Maker, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.backup, l.backup != nil
}

// Snapshots returns the snapshot keeper if this node leads.
func (l *leadership) Snapshots() (*snapshot.Manager, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.keeper, l.keeper != nil
}

// currentReferee returns what compares the replicas, or nil if this node does not lead.
func (l *leadership) currentReferee() *consistency.Referee {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.referee
}

// MapChanged wakes the jobs after a change of the map.
func (l *leadership) MapChanged() {
	if s, ok := l.Jobs(); ok {
		s.MapChanged()
	}
}

// Watcher watches the colony's health if this node leads.
func (l *leadership) Watcher() (*alerts.Watcher, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.watcher, l.watcher != nil
}

// Fitness returns the judge's verdicts on all members, or nil if this node does not lead. With
// fresh it examines them first, as far as that is needed.
func (l *leadership) Fitness(ctx context.Context, fresh bool) map[honeyant.NodeID]health.Verdict {
	e := l.examiner.Load()
	if e == nil {
		return nil
	}
	all := e.facts()
	if fresh {
		all = e.fresh(ctx)
	}
	verdicts := map[honeyant.NodeID]health.Verdict{}
	for _, f := range all {
		verdicts[f.Node.ID] = health.Judge(f)
	}
	return verdicts
}

// HandOver gives the leadership away: to a fit voter if some are not, else to the one with the
// longest log.
func (l *leadership) HandOver(ctx context.Context) error {
	var all []health.Facts
	if e := l.examiner.Load(); e != nil {
		all = e.facts()
	}
	if slices.ContainsFunc(all, func(f health.Facts) bool { return health.Judge(f).Unfit() }) {
		for i := range all {
			all[i].Age = 0 // there is no time to ask: the last answer is the best guess
		}
		if successor := health.Successor(all[0], all[1:]); successor != 0 {
			return l.quorum.HandOver(ctx, successor)
		}
	}
	return l.quorum.TransferLeadership(ctx)
}

// hurry has this node examined at once, if it leads.
func (l *leadership) hurry() {
	if e := l.examiner.Load(); e != nil {
		e.hurry()
	}
}
