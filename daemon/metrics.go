package daemon

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/raft"
	"github.com/honeyant/honeyant/storage/backup"
	"github.com/honeyant/honeyant/storage/maintenance"
)

// metricsRoute is the socket's route for Prometheus metrics.
const metricsRoute = "GET /metrics"

// exporter writes the node's metrics for Prometheus.
type exporter struct {
	log      *slog.Logger
	leader   *meta.Leader
	tracked  func() *honeyant.Map // nil unless this node leads
	mounts   func(io.Writer, func(string, uint64))
	leads    func() bool
	database *database
	quorum   *raft.Node
	usage    func() []cluster.StoreUsage
	cache    *diskCache
	jobs     func() (*maintenance.Service, bool)
	fault    func() error
}

func (e *exporter) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	e.writeMetrics(w)
	metrics.WriteProcessMetrics(w)
}

// writeMetrics writes this node's metrics, and on the leader also the colony's.
func (e *exporter) writeMetrics(w io.Writer) {
	gauge := func(name string, v uint64) { metrics.WriteGaugeUint64(w, name, v) }
	e.storeMetrics(gauge)
	raft := e.quorum.Stats()
	for name, v := range map[string]uint64{
		"honeyant_raft_term": raft.Term, "honeyant_raft_commit_index": raft.Commit, "honeyant_raft_applied_index": raft.Applied,
		"honeyant_raft_log_bytes": uint64(max(0, raft.LogBytes)), "honeyant_raft_snapshot_bytes": uint64(max(0, raft.SnapshotBytes)),
		"honeyant_raft_incarnation": e.quorum.Incarnation(), "honeyant_raft_leads": flag(raft.Role == "leader"),
		"honeyant_failed": flag(e.fault() != nil),
	} {
		gauge(name, v)
	}
	e.mounts(w, gauge)
	e.backupMetrics(gauge)
	e.cache.writeMetrics(w)
	if e.leads() {
		e.leaseMetrics(w, gauge)
	}
	if service, ok := e.jobs(); ok {
		st := service.State()
		gauge(`honeyant_chunks{state="alive"}`, st.Total)
		gauge(`honeyant_chunks{state="short"}`, st.Short)
		gauge(`honeyant_chunks{state="lost"}`, st.Lost)
		gauge(`honeyant_chunks{state="sparse"}`, st.Packs.Sparse)
		gauge("honeyant_sparse_unused_bytes", st.Packs.SparseBytes)
		metrics.WriteCounterUint64(w, "honeyant_sparse_rewritten_total", st.Packs.Rewritten)
		metrics.WriteCounterUint64(w, "honeyant_sparse_freed_bytes_total", st.Packs.Freed)
		gauge("honeyant_heal_pending_copies", st.Pending)
		gauge("honeyant_heal_pending_bytes", uint64(st.PendingBytes))
		gauge("honeyant_balance_pending_bytes", uint64(st.Balance.Left))
		gauge("honeyant_sessions", uint64(len(e.leader.Sessions())))
		gauge("honeyant_open_inodes", uint64(e.leader.Opens()))
		jobs := service.Workers().List()
		for _, job := range jobs {
			metrics.WriteCounterUint64(w, fmt.Sprintf("honeyant_worker_steps_total{worker=%q}", job.Name), job.Steps)
		}
		for _, job := range jobs {
			metrics.WriteCounterUint64(w, fmt.Sprintf("honeyant_worker_errors_total{worker=%q}", job.Name), job.Errors)
		}
	}
	if m := e.tracked(); m != nil {
		for _, state := range []honeyant.NodeState{honeyant.NodeUp, honeyant.NodeDown, honeyant.NodeOut} {
			count := uint64(0)
			for _, one := range m.Nodes {
				count += flag(one.State == state)
			}
			gauge(fmt.Sprintf("honeyant_nodes{state=%q}", state), count)
		}
	}
}

func flag(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

// storeMetrics writes the sizes of this node's stores.
func (e *exporter) storeMetrics(gauge func(string, uint64)) {
	list := e.usage()
	for _, one := range list {
		gauge(fmt.Sprintf(`honeyant_store_capacity_bytes{store=%q}`, one.ID), uint64(max(0, one.Capacity)))
	}
	for _, one := range list {
		gauge(fmt.Sprintf(`honeyant_store_used_bytes{store=%q}`, one.ID), uint64(max(0, one.Used)))
	}
	for _, one := range list {
		gauge(fmt.Sprintf(`honeyant_store_available_bytes{store=%q}`, one.ID), uint64(max(0, one.Available)))
	}
	for _, one := range list {
		gauge(fmt.Sprintf(`honeyant_store_failing{store=%q}`, one.ID), flag(one.Failing))
	}
}

// leaseMetrics writes the counters of the leader's lease table.
func (e *exporter) leaseMetrics(w io.Writer, gauge func(string, uint64)) {
	st, longest := e.leader.Leases(), time.Duration(0)
	wanted := e.leader.Wanted()
	for _, one := range wanted {
		longest = max(longest, one.Waited)
	}
	gauge(`honeyant_leases{kind="shared"}`, uint64(st.Held-st.Exclusive))
	gauge(`honeyant_leases{kind="exclusive"}`, uint64(st.Exclusive))
	gauge("honeyant_lease_sessions", uint64(st.Sessions))
	gauge("honeyant_leases_wanted", uint64(len(wanted)))
	gauge("honeyant_lease_longest_wait_milliseconds", uint64(longest.Milliseconds()))
	metrics.WriteCounterUint64(w, `honeyant_leases_recalled_total{kind="shared"}`, st.Recalled)
	metrics.WriteCounterUint64(w, `honeyant_leases_recalled_total{kind="exclusive"}`, st.ExclusiveRecalled)
	metrics.WriteCounterUint64(w, "honeyant_leases_taken_total", st.Taken)
}

// backupMetrics tells when the newest backup was made, as far as this node's state knows.
func (e *exporter) backupMetrics(gauge func(string, uint64)) {
	list, err := backup.Summary(context.Background(), appliedState{e.database})
	if err != nil {
		return
	}
	gauge("honeyant_backup_alarm", flag(list.Alarm != ""))
	if k := list.Newest(); k != nil {
		gauge("honeyant_backup_last_success_timestamp_seconds", uint64(k.Made.Unix()))
		gauge("honeyant_backup_inodes", k.Holds.Inodes)
		gauge("honeyant_backup_bytes", k.Length)
		gauge("honeyant_backup_copies", uint64(k.Copies()))
	}
}
