package handlers

import (
	"context"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/host/howto"
)

// leaderDeadline bounds how long status waits for the leader's part of the answer.
const leaderDeadline = 3 * time.Second

// statusCommands add what this machine knows to the leader's status.
type statusCommands struct {
	self    honeyant.NodeID
	began   time.Time
	mounts  Mounts
	ask     askFunc
	exports func(context.Context, api.None) ([]api.ExportStatus, error)
	memory  func() api.MemoryStatus
	losses  *losses
	outage  *outageReport
	more    func() []alerts.Finding // may be nil

	encryption string // of this node's disks
}

// status returns the leader's view of the colony with this node's own facts. Without a leader it
// tells what this node knows.
func (sc *statusCommands) status(ctx context.Context, _ api.None) (api.Status, error) {
	return sc.statusHiding(ctx, func(string) bool { return false })
}

// statusHiding is status without the watched directories that hidden reports.
func (sc *statusCommands) statusHiding(ctx context.Context, hidden func(path string) bool) (api.Status, error) {
	var s api.Status
	ask, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	err := api.ColonyStatusMethod.Query(ask, sc.ask, &s)
	if err != nil {
		s = sc.outage.aloneStatus(ctx, err)
	}
	s.Self = sc.self.String()
	for i := range s.Nodes {
		if s.Nodes[i].ID == s.Self {
			s.Nodes[i].Encryption = sc.encryption
		}
	}
	for i := range s.Services {
		s.Services[i].Here = s.Services[i].Node == s.Self
	}
	s.Missing = sc.mounts.Missing()
	s.Mounts = sc.mounts.Status()
	s.Unwatched = unwatched(ctx, sc.mounts, hidden)
	s.Exports, _ = sc.exports(ctx, api.None{}) // `export ls` reports the error
	s.Lost = sc.losses.lostWrites(ctx, &s)
	var facts alerts.Facts
	sc.losses.addHeld(ctx, &facts)
	sc.losses.addUnstored(ctx, sc.mounts.Current(), &facts)
	showUnstored(&s, s.Self, facts.Unstored)
	sc.losses.addFenced(ctx, sc.mounts.Current(), &facts)
	var more []alerts.Finding
	if sc.more != nil {
		more = sc.more()
	}
	judgeHere(&s, &facts, more...)
	s.Memory = sc.memory()
	s.UptimeSec = time.Since(sc.began).Seconds()
	return s, nil
}

// leaderStatus is the leader's side of statusCommands.
type leaderStatus struct {
	leading   Leading
	roster    *roster
	inspector *inspector
	backups   *backupCommands
	workers   *workerCommands
	health    *healthReporter
}

// colonyStatus returns the leader's part.
func (ls *leaderStatus) colonyStatus(ctx context.Context, _ api.None) (api.Status, error) {
	addLatest := ls.health.askLatest(ctx)
	p, err := ls.health.look(ctx, true)
	if err != nil {
		return api.Status{}, err
	}
	addLatest(p)
	m, jobs, counts := p.m, &p.jobs, p.counts
	s := api.Status{Cluster: m.Cluster, Leader: m.Leader.String(), Nodes: []api.NodeStatus{}, Waits: ls.inspector.leaseWaits(ctx), Bytes: p.space(), CanLose: p.spare.Machines, Doubt: p.doubts}
	if err := ls.health.divideSpace(ctx, p, &s.Bytes); err != nil {
		return api.Status{}, err
	}
	if !p.spare.Counted {
		s.Doubt = append(s.Doubt, "The copies are still being counted.")
	}
	tell(&s, ls.health.judge(p)) // first: it adds the machines' facts
	showFiles(&s, p.now)
	for _, machine := range p.now.Machines {
		one, _ := m.Node(machine.ID)
		st := ls.roster.nodeStatus(m, one, p.found)
		if machine.Facts != nil {
			st.Encryption = machine.Facts.Encryption
		}
		s.Nodes = append(s.Nodes, markLocked(st, machine.Locked))
	}
	s.Chunks = api.ChunkStatus{Total: counts.Chunks, UnderReplicated: max(jobs.Short, counts.Short), Lost: jobs.Lost, Dead: counts.Dead,
		Sparse: jobs.Packs.Sparse, Unused: int64(jobs.Packs.SparseBytes), Rewritten: jobs.Packs.Rewritten, Freed: int64(jobs.Packs.Freed), Stuck: jobs.Packs.Stuck}
	s.Heal = api.HealStatus{Pending: max(jobs.Pending, counts.Short), ETASeconds: jobs.ETA.Seconds(), Stuck: jobs.Stuck, Current: p.spare.Checked, Counted: p.spare.Counted}
	s.Balance = api.BalanceStatus{Bytes: jobs.Balance.Left + jobs.Rezoning, ETASeconds: (jobs.Balance.ETA + jobs.RezoningETA).Seconds(), Paused: ls.workers.paused("balance") && jobs.Rezoning == 0}
	s.Buckets, s.Links, s.Far = p.buckets, p.links, p.far
	s.Losses, s.Waiting, s.Services = p.losses, p.waiting, p.services
	s.Applications = ls.health.hosting.overview(ctx, p)
	showHosted(ctx, &s, p)
	if s.OffSite, err = ls.health.offSite(ctx, p); err != nil {
		return api.Status{}, err
	}
	s.Patience = p.patience
	s.MetadataAgreed = p.now.Replicas.Agreed
	s.Paths, s.BesidesRelays = p.paths, p.besidesRelays
	s.Backup, s.Drill = ls.backups.newestBackup(m), p.drill
	if keeper, ok := ls.leading.Snapshots(); ok {
		for _, one := range keeper.There() {
			s.Snapshots.Count++
			s.Snapshots.Inodes += one.Files
			s.Snapshots.Newest = one.Began
		}
	}
	return s, nil
}

// markLocked says in a node's status that it waits for its disk key, if it does.
func markLocked(st api.NodeStatus, locked bool) api.NodeStatus {
	if locked {
		st.Locked, st.Encryption, st.Reason = true, "on", "It waits for the key to its encrypted disks. "+howto.SendKey()
	}
	return st
}
