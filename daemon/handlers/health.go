package handlers

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/placement"
)

// picture is the colony as its leader sees it at one moment: what status prints, and what
// alerts.Judge judges.
type picture struct {
	reserve *placement.ReserveSwitch
	m       *honeyant.Map
	counts  *record.Counts
	jobs    maintenance.State
	room    api.ByteStatus
	copies  int // of the root's policy
	spare   alerts.Spare
	doubts  []string
	losses  uint64
	waiting []api.WaitingFile
	found   verdicts
	now     *alerts.Snapshot
	buckets []api.BucketStatus
	links   []api.LinkUsage
	far     []api.FarStatus
	drill   *api.DrillStatus

	services      []api.ServiceStatus
	apps          map[string]spec.LiveApp
	served        availability.Assessment // once it is judged
	patience      *api.PatienceStatus
	paths         []api.PathStatus
	besidesRelays int // machines that may fail, if the relays allow fewer
}

// healthReporter draws the picture of the colony for status and the alerts. It runs on the leader.
type healthReporter struct {
	dir          string
	log          *slog.Logger
	defects      *worker.Defects
	outAfter     time.Duration
	reserve      *placement.ReserveSwitch
	direct       meta.Doer // this node's own leader
	tracker      tracker
	leading      Leading
	fitness      func(ctx context.Context, fresh bool) verdicts
	locked       func(honeyant.NodeID) bool // it waits for its disk key
	voters       *voters
	trees        *treeReport
	bucketReport *bucketReport
	farReport    *farReport
	events       *eventRecorder
	facts        *factSource
	backups      *backupCommands
	leaderTrash  *leaderTrash
	services     *leaderServices
	hosting      *hostingSource
	comparisons  *comparisons
}

// look builds a picture, without the facts that machines report themselves. With fresh it
// waits a moment for the machines to be examined.
func (h *healthReporter) look(ctx context.Context, fresh bool) (*picture, error) {
	p := &picture{reserve: h.reserve, found: h.fitness(ctx, fresh)}
	p.m = h.tracker.Map()
	if p.m == nil {
		return nil, errNewLeader("")
	}
	var err error
	if p.counts, err = meta.Do(ctx, h.direct, &meta.Counts{Volume: honeyant.MainVolume}); err != nil {
		return nil, err
	}
	var jobs []worker.Status
	var waiting []alerts.WaitingFile
	if service, ok := h.leading.Jobs(); ok {
		p.jobs, jobs = service.State(), service.Workers().List()
		p.waiting, waiting = waitingFiles(service)
	}
	seen, silent := heard(p.m, h.tracker.Reports(), p.found)
	trees, err := h.trees.list(ctx, seen)
	if err != nil {
		return nil, err
	}
	fit := without(seen, func(id honeyant.NodeID) bool { return p.found[id].Unfit() })
	copied := h.trees.copies(&p.jobs, fit, p.counts.Short)
	p.spare = alerts.Spare{Machines: mayLose(fit, trees, &copied), Counted: copied.counted, Checked: p.jobs.Current(p.m)}
	list := doubts(p.m, p.found)
	if len(list) > 0 {
		p.spare.Machines, copied.whole = 0, false
	}
	p.doubts, p.spare.Doubt = list, cmp.Or(list...)
	weakest := p.countRelays(seen, fit, h.tracker.Reports())
	p.measure(&trees[0])
	trashed := limit.Use{Limit: limit.Trash}
	if bin, err := h.leaderTrash.bin().Status(); err == nil { // else the colony has none
		trashed.Used = int(bin.Used.Files + bin.Dirs)
		p.room.Trash = int64(bin.Used.Bytes)
	}
	s := &alerts.Snapshot{Now: time.Now(), Room: p.roomFor(&trees[0]), Backup: h.backups.backupFacts(), Paused: pausedJobs(jobs), Defects: defectsOf(h.defects, jobs), Waiting: waiting}
	if s.Losses, p.losses, err = sumLosses(ctx, applied{h.trees.state}); err != nil {
		return nil, err
	}
	for _, one := range p.m.Nodes {
		if one.State != honeyant.NodeRemoved {
			m := h.machineFacts(p.m, one, silent[one.ID])
			m.Verdict, m.Leads = p.found[one.ID], one.ID == p.m.Leader
			s.Machines = append(s.Machines, m)
		}
	}
	s.Chunks = alerts.Chunks{Known: p.jobs.Scanned, Short: max(p.jobs.Short, p.counts.Short), Lost: p.jobs.Lost, ETA: p.jobs.ETA, Stuck: p.jobs.Stuck, Pending: p.jobs.Pending}
	for i := range trees {
		t := &trees[i]
		one := alerts.Tree{Path: t.path, Files: t.files(), Full: fullAlone(trees, i), Open: len(t.Open), Needed: t.needed()}
		one.Warning, one.Short = t.warning(p.m)
		s.Trees = append(s.Trees, one)
	}
	if s.Damaged, err = recentDamage(ctx, h.trees.state, p.m); err != nil {
		return nil, err
	}
	s.Weakest = weakest
	s.Replicas = h.comparisons.known()
	s.Voters.MayLose = h.voters.spare(ctx)
	text, alone := h.voters.mirrorText(p.m, len(s.Servers()), func(id honeyant.NodeID) bool { return holdsAll(trees, &copied, id) })
	s.Voters.Mirror = text
	if alone {
		s.Voters.Alone, s.Voters.Mirror = text, ""
	}
	if keeper, ok := h.leading.Snapshots(); ok {
		s.Kept, s.Nights = keeper.Trouble(), nightsOf(keeper)
	}
	s.HeldLevel = h.heldLevel(ctx, p.m)
	if s.Limits, err = limitsInUse(ctx, applied{h.trees.state}, p.m); err != nil {
		return nil, err
	}
	s.Limits = append(s.Limits, trashed)
	if p.drill, s.Drill, err = h.backups.lastDrill(ctx); err != nil {
		return nil, err
	}
	p.now = s
	h.services.addTo(p)
	if err := h.hosting.addTo(ctx, p); err != nil {
		return nil, err
	}
	if err := p.addPatience(ctx, applied{h.trees.state}); err != nil {
		return nil, err
	}
	if err := h.farReport.addTo(ctx, p); err != nil {
		return nil, err
	}
	return p, h.bucketReport.addTo(ctx, p)
}

// heldLevel returns the format level in force if only `upgrade --finish` is missing, and else 0.
func (h *healthReporter) heldLevel(ctx context.Context, m *honeyant.Map) int {
	if wire.LevelOf(m) >= wire.Newest {
		return 0
	}
	if s, err := h.tracker.Levels(ctx); err == nil && s.Held && s.Next > s.Level {
		return int(s.Level)
	}
	return 0
}

// machineFacts returns what the leader itself knows of a machine.
func (h *healthReporter) machineFacts(m *honeyant.Map, one honeyant.Node, silent time.Duration) alerts.Machine {
	a := alerts.Machine{ID: one.ID, Name: one.Name, State: one.State, Silent: silent, Laptop: m.IsLaptop(one), Far: one.Far}
	a.NoVote = one.Role == honeyant.RoleNone && !cluster.HasStore(m, one.ID) && !slices.Contains(cluster.EligibleVoters(m), one.ID)
	a.Locked = one.State != honeyant.NodeUp && h.locked(one.ID)
	for _, st := range m.Stores {
		if st.Node == one.ID && st.State != honeyant.StoreRemoved {
			a.Stores = append(a.Stores, st)
		}
	}
	for _, r := range h.tracker.Reports() {
		if r.Node == one.ID {
			a.Spared = max(0, h.outAfter-r.Silent)
		}
	}
	return a
}

// measure adds up the machines' space, counting each file once.
func (p *picture) measure(t *tree) {
	m, policy := placement.OnMachines(p.m, t.policy)
	p.room.Capacity, p.room.Available = roomLeft(p.reserve.Hide(m), policy)
	for _, st := range m.Stores {
		if st.State != honeyant.StoreRemoved && (!st.IsBucket() && !st.Far || policy.Allows(&st)) {
			p.room.Used += st.Used
		}
	}
	p.copies = policy.On(m).Copies
	p.room.Used /= int64(p.copies)
}

// roomLeft counts as df does.
func roomLeft(m *honeyant.Map, policy honeyant.Policy) (capacity, available int64) {
	capacity, available = placement.Room(m, policy)
	return capacity, max(0, available-placement.Margin(m, capacity))
}

// space is the room as status shows it. measure assumes that all data has the copies of the root's
// policy; this corrects what is used, and the capacity with it, by the copies that it really has.
func (p *picture) space() api.ByteStatus {
	s, stored := p.room, int64(0)
	for _, st := range p.m.Stores {
		if st.State != honeyant.StoreRemoved && !st.IsBucket() {
			stored += st.Used
		}
	}
	if copies := p.jobs.Copies(); copies > 0 {
		more := int64(float64(stored)/copies) - s.Used
		s.Used, s.Capacity = s.Used+more, max(s.Capacity+more, s.Used+more+s.Available)
	}
	s.Trash = min(s.Trash, s.Used)
	return s
}

func (p *picture) roomFor(t *tree) alerts.FreeSpace {
	capacity, available := roomLeft(p.reserve.Hide(p.m), t.policy) // with the bucket: it takes what the machines cannot
	all, left := placement.Usable(p.m, t.Copies)                   // with all copies
	return alerts.FreeSpace{Known: true, Capacity: capacity, Available: available, Trash: p.room.Trash, Open: len(t.Open), Needed: t.needed(), Roomy: t.roomy, Copies: t.Copies,
		Reserved: p.reserve.On(), Uneven: len(t.Open) >= t.Copies && left < all/nearlyFull}
}

// judge evaluates the colony's health with the alert rules.
func (h *healthReporter) judge(p *picture) alerts.Verdict {
	w, err := watcherOf(h.leading)
	if err != nil { // it has just begun to lead
		w = h.newWatcher()
	}
	found := w.Now(p.now) // first: it adds the machines' facts
	p.served = p.now.Availability()
	p.spare.Hosted = p.served.Summary(p.spare.Machines)
	return alerts.Sum(found, p.spare)
}

// tell puts a verdict into a status.
func tell(s *api.Status, v alerts.Verdict) {
	s.Health, s.Headline, s.Findings, s.Summary = v.Health, v.Headline, []api.Finding{}, []string{}
	for i := range v.Findings {
		f := &v.Findings[i]
		s.Findings = append(s.Findings, api.Finding{Key: f.Key, Level: string(f.Level), Effect: string(f.Effect), Title: f.Title, Cause: f.Cause, Do: f.Do, Away: f.Away, Since: f.Since})
		s.Summary = append(s.Summary, f.Text())
	}
	if len(s.Summary) == 0 {
		s.Summary = []string{v.Headline}
	}
}

// told returns the reverse of tell.
func told(s *api.Status) (found []alerts.Finding) {
	for _, f := range s.Findings {
		found = append(found, alerts.Finding{Key: f.Key, Level: alerts.Level(f.Level), Effect: alerts.Effect(f.Effect), Title: f.Title, Cause: f.Cause, Do: f.Do, Away: f.Away, Since: f.Since})
	}
	return found
}

// judgeHere adds what only this machine knows, or knows better than the leader.
func judgeHere(s *api.Status, facts *alerts.Facts, more ...alerts.Finding) {
	here := alerts.Here{Machine: alerts.Machine{State: honeyant.NodeUp, Name: s.Self, Facts: facts}, Unwatched: unwatchedText(s.Unwatched)}
	here.Machine.ID, _ = honeyant.ParseNodeID(s.Self)
	if i := slices.IndexFunc(s.Nodes, func(one api.NodeStatus) bool { return one.ID == s.Self }); i >= 0 {
		here.Machine.Name = s.Nodes[i].Name
	}
	for _, m := range s.Missing {
		here.Machine.Facts.AddMissingMount(alerts.MissingMount{Path: m.Path, Reason: m.Reason, Unmounted: m.Unmounted})
	}
	if facts.Held != nil {
		s.Losses += uint64(facts.Held.Count)
	}
	root := ""
	if len(s.Mounts) > 0 {
		root = s.Mounts[0].Path
	}
	for _, w := range s.Waits {
		here.Waits = append(here.Waits, waitSentence(w, root))
	}
	for _, m := range s.Mounts {
		if m.Hidden > 0 {
			here.Hidden = append(here.Hidden, fmt.Sprintf("The mount at %s hides files (%d) that programs wrote to the local disk while it was absent. To see them: %s",
				m.Path, m.Hidden, SeeBeneath(m.Path)))
		}
	}
	spare := alerts.Spare{Machines: s.CanLose, Counted: s.Heal.Counted, Checked: s.Heal.Current, Doubt: cmp.Or(s.Doubt...), Hosted: s.Availability}
	tell(s, alerts.Sum(append(here.Judge(told(s)), more...), spare))
}

// SeeBeneath is a command that shows what lies below a mount while it is there: a bind mount has
// nothing mounted on it.
func SeeBeneath(path string) string {
	return fmt.Sprintf("mount --bind %s /mnt && ls -A /mnt/%s; umount /mnt", filepath.Dir(path), filepath.Base(path))
}

// newWatcher returns a watcher for one leadership.
func (h *healthReporter) newWatcher() *alerts.Watcher {
	prices := &alerts.PriceTable{Dir: h.dir}
	look := func(ctx context.Context) (*alerts.Snapshot, error) { return h.snapshot(ctx, prices) }
	return alerts.NewWatcher(alerts.Options{Meta: h.direct, Look: look, Log: h.log, Told: h.events.addAlerts})
}

// snapshot returns what the alerts are judged by.
func (h *healthReporter) snapshot(ctx context.Context, prices *alerts.PriceTable) (*alerts.Snapshot, error) {
	p, err := h.look(ctx, false)
	if err != nil {
		return nil, err
	}
	facts := h.facts.gather(ctx, p.m)
	plans, rates := prices.Plans(facts)
	p.now.Rates, p.now.Mapped = rates, h.facts.losses.mappedFiles(ctx, facts)
	for i := range p.now.Machines {
		m := &p.now.Machines[i]
		m.Facts, m.Plan = facts[m.ID], plans[m.ID]
	}
	return p.now, nil
}
