package torture

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

const (
	// logged workloads use sync logs. restorable ones have no model but the history.
	logged     = "appends,turns,services,sqlite-wal,sqlite-journal,sqlite-full"
	restorable = "appends,files,growing,names,sqlite,sqlite-wal,sqlite-journal"
)

// disasters are faults beyond those that status allows. All that was acknowledged must come back,
// unless the fault records an undo, or has fsck name the file.
var disasters = []fault{
	{name: "kill-compaction", strike: killCompaction, stops: true, machines: 1, suits: "churn"},
	{name: "flip-sync-log", strike: flipSyncLog, stops: true, machines: 3, suits: logged},
	{name: "flip-sync-logs", strike: flipSyncLogs, stops: true, machines: 3, suits: "appends"},
	{name: "promote-late", strike: promoteLate, stops: true, machines: 3, suits: logged},
	{name: "promote-alone", strike: promoteAlone, stops: true, machines: 3, suits: "appends,files"},
	{name: "restore-backup", strike: restoreBackup, stops: true, machines: 3, suits: restorable},
	{name: "restore-rewritten", strike: restoreRewritten, stops: true, machines: 3, suits: "scraps"},
	wrongClock(),
	{name: "restore-zone", setUp: needFarZone, strike: restoreZone, stops: true, machines: 4, suits: restorable},
	{name: "restore-bucket", setUp: needFarBucket, strike: restoreBucket, stops: true, machines: 3, suits: restorable + ",registry"},
	restoreOldest(),
}

// lateBy is longer than a machine takes to count as down.
const lateBy = 15 * time.Second

// logCopy is a sync log in one store.
type logCopy struct {
	on   *machine
	path string
}

// busyLogs returns the sync logs whose copies all begin with some records in a row. A log starts
// again at its first byte after a commit, so the metadata most likely lacks those.
func (r *round) busyLogs() (all [][]logCopy) {
	const sector, numberAt, inARow = 4096, 8, 4
	byName, idle := map[string][]logCopy{}, map[string]bool{}
	for _, m := range r.living {
		paths, err := filepath.Glob(filepath.Join(m.Dir, "store", "*.sync"))
		r.Must(err)
		for _, path := range paths {
			name := filepath.Base(path)
			byName[name] = append(byName[name], logCopy{m, path})
			data, _ := os.ReadFile(path) // the log may have ended
			data = append(data, make([]byte, inARow*sector)...)
			for n := range inARow {
				number := binary.BigEndian.Uint64(data[n*sector+numberAt:])
				idle[name] = idle[name] || number == 0 || number != binary.BigEndian.Uint64(data[numberAt:])+uint64(n)
			}
		}
	}
	for _, name := range sorted(byName) {
		if !idle[name] && len(byName[name]) > 1 {
			all = append(all, byName[name])
		}
	}
	return all
}

// blackOutWith cuts all power while sync logs that suit are busy, and returns them. The leader
// becomes the victim.
func (r *round) blackOutWith(suits func([]logCopy) bool) (logs [][]logCopy) {
	find := func() bool {
		logs = slices.DeleteFunc(r.busyLogs(), func(log []logCopy) bool { return !suits(log) })
		return len(logs) > 0
	}
	r.await(callsEnd, "a busy sync log", func() bool {
		if !find() {
			return false
		}
		if leader := r.Leader(pick(r.chance, r.living)); leader != r.victim {
			r.victim = leader
			return false
		}
		r.freeze(true)
		if find() {
			return true
		}
		r.freeze(false)
		return false
	})
	r.blackOut()
	return logs
}

func anyLog([]logCopy) bool { return true }

func (r *round) flipFirstRecord(c logCopy) {
	const head, body = 16, 32
	r.note("flipped on %s: %s", c.on.Name, c.on.FlipBitAt(c.path, r.chance.IntN(head+body), r.chance))
}

// flipSyncLog damages the logs of one store. A machine with sound copies comes late.
func flipSyncLog(r *round) func() {
	logs := r.blackOutWith(anyLog)
	damaged, late := logs[0][0].on, logs[0][1].on
	for _, c := range slices.Concat(logs...) {
		if c.on == damaged {
			r.flipFirstRecord(c)
		}
	}
	r.resume(without(r.living, late)...)
	r.await(healLimit, "a leader", func() bool {
		s, _ := damaged.Status()
		return s.Leader != ""
	})
	r.wait(lateBy)
	return func() { r.resume(late) }
}

// flipSyncLogs damages all copies of the busy logs.
func flipSyncLogs(r *round) func() {
	for _, c := range slices.Concat(r.blackOutWith(anyLog)...) {
		r.flipFirstRecord(c)
	}
	return func() {
		r.resume(r.living...)
		r.believeReports()
	}
}

// promoteLeader cuts all power, and promotes the leader, which has all acknowledged metadata. A
// sync log is on the others alone.
func (r *round) promoteLeader() {
	var leader *machine
	r.blackOutWith(func(log []logCopy) bool {
		if leader != r.victim { // the logs of the other machine in its zone will avoid it
			leader = r.victim
			others := r.healthy()
			for m, zone := range map[*machine]string{leader: "here", others[0]: "here", others[1]: "there"} {
				r.insist(leader, "node", "label", m.Name, "--zone", zone)
			}
			return false
		}
		return !slices.ContainsFunc(log, func(c logCopy) bool { return c.on == r.victim })
	})
	r.note("%s is promoted", r.victim.Name)
	r.victim.OK("node", "promote", "--yes")
	r.supersede()
}

// supersede starts the victim as the voter of a new incarnation. The other daemons will end once.
func (r *round) supersede() {
	r.promoted = true
	for _, m := range r.healthy() {
		r.harmed[m] = true
	}
	r.bootAlone(r.victim)
}

func promoteLate(r *round) func() {
	r.promoteLeader()
	r.startPrograms(r.victim)
	r.wait(lateBy)
	return func() { r.resume(r.healthy()...) }
}

func promoteAlone(r *round) func() {
	r.promoteLeader()
	r.maimed = true
	return func() {
		r.removeOthers()
		r.believeReports()
		r.writeAgain()
	}
}

// removeOthers leaves the victim as the only machine.
func (r *round) removeOthers() {
	for _, m := range r.healthy() {
		r.insist(r.victim, "node", "remove", m.Name, "--force", "--yes")
	}
	r.living = []*machine{r.victim}
}

// believeReports lets the audit miss what the record of losses names, and fail on what fsck does.
func (r *round) believeReports() {
	r.awaitWhole()
	r.task(r.victim, "list", r.workloads[0]) // that waits until each log is replayed or given up
	var report api.FsckReport
	r.await(healLimit, "fsck to see all stores", func() bool {
		report = api.FsckReport{}
		_, err := r.victim.Ask(callsEnd, &report, "fsck")
		return err == nil && report.Inodes > 0 && len(report.StoresSkipped) == 0
	})
	for _, f := range report.LostFiles {
		r.unreadable = append(r.unreadable, strings.TrimPrefix(f.Path, "/"))
	}
	r.note("fsck names %d lost files", len(r.unreadable))
	var logs []api.Loss
	r.await(healLimit, "the record of losses to have all paths", func() bool {
		var record api.LossList
		r.Must(json.Unmarshal([]byte(r.insist(r.victim, "losses", "--json").Out), &record))
		logs = slices.DeleteFunc(record.Losses, func(l api.Loss) bool { return l.Kind != "sync-log" })
		return !slices.ContainsFunc(logs, func(l api.Loss) bool { return l.Path == "" })
	})
	for _, loss := range logs {
		r.note("on record: the sync log of %s", loss.Path)
		r.undo(strings.TrimPrefix(loss.Path, "/"), 0)
	}
}

// undo tells the history what may be gone. Reads up to now are judged without that.
func (r *round) undo(key string, since time.Duration) {
	r.checkHistory()
	r.history.ops = append(r.history.ops, op{Do: undo, Key: key, Begin: since, End: r.blackedOut})
}

// writeAgain demands that each machine can write. The round's workloads stay off, since their
// values may have gone back.
func (r *round) writeAgain() {
	since := now()
	for _, m := range r.living {
		r.running[r.start(m, "work", steady, "")] = m
	}
	for _, m := range r.living {
		r.awaitWrite(callsEnd, m, since)
	}
}

// backUp returns a moment that the newest backup includes.
func (r *round) backUp() time.Duration {
	moment := now()
	r.await(healLimit, "a backup", func() bool {
		made, _ := r.victim.Call(callsEnd, "backup", "now") // it also fails for a far copy that lags
		return strings.Contains(made.Out, "verified on")
	})
	r.note("backed up")
	return moment
}

// drill demands that backup verify raises no false alarm. The restore shows whether it missed one.
func (r *round) drill() {
	r.await(healLimit, "an answer of backup verify", func() bool { // the leader may change
		var report struct{ State string }
		out, err := r.living[0].Ask(callsEnd, &report, "backup", "verify", "--all")
		if r.note("the drill says: %s, %v", report.State, err); report.State == "failed" {
			r.found("the drill fails: %s", out.Out)
		}
		return report.State != ""
	})
}

func restoreBackup(r *round) func() {
	moment := r.backUp()
	r.drill()
	r.pass(time.Second)
	return r.loseMetadata(moment)
}

// loseMetadata empties that of all machines, and restores it.
func (r *round) loseMetadata(backedUp time.Duration) (heal func()) {
	r.blackOut()
	r.undo("", backedUp)
	for _, m := range r.living {
		m.Erase("raft", "meta")
	}
	r.restoreHere()
	return func() {
		for _, m := range r.healthy() {
			r.boot(m)
		}
		r.awaitWhole()
		r.writeAgain()
	}
}

// restoreHere restores the backup in the victim's store. The command must find it whole.
func (r *round) restoreHere() {
	out, err := r.victim.Call(callsEnd, "backup", "restore", "--yes")
	if err != nil || out.Code != 0 {
		r.found("backup restore: exit %d, %v: %s%s", out.Code, err, out.Out, out.Errs)
	}
	r.note("%s", out.Out)
	r.supersede()
}

// restoreRewritten lets defrag and repack move files that have not changed since the backup, and
// gives reclaim the time to delete their old chunks.
func restoreRewritten(r *round) func() {
	const reclaimed = 70 * time.Second
	r.insist(r.victim, "worker", "pause", "defrag")
	r.await(callsEnd, "sparse chunks", func() bool {
		r.insist(r.victim, "worker", "resume", "repack") // it counts them, and their delay begins
		r.pass(time.Second)
		s, _ := r.victim.Status()
		return s.Chunks.Sparse > 1
	})
	paused, pieced := now(), ""
	r.await(callsEnd, "a file in pieces", func() bool {
		return r.recorded(func(o op) bool {
			size, _ := sizeOf(o.Value)
			pieced = o.Key
			return o.Workload == "scraps" && o.succeeded() && o.Begin > paused && size >= leastPieced
		})
	})
	r.stopPrograms()
	r.Must(os.Remove(stopFile(r.work, r.number)))
	extents := func() (n int) {
		var why api.WhyReport
		r.Must(json.Unmarshal([]byte(r.insist(r.victim, "why", filepath.Join(r.victim.Mount, pieced), "--json").Out), &why))
		for _, c := range why.Chunks {
			n += c.Extents
		}
		return n
	}
	moment, before := r.backUp(), extents()
	r.await(healLimit, "defrag", func() bool {
		r.defragment()
		r.pass(2 * time.Second)
		return extents() < before
	})
	r.note("defrag has rewritten %s, which had %d extents", pieced, before)
	r.await(2*healLimit, "repack", func() bool {
		r.pass(2 * time.Second)
		s, _ := r.victim.Status()
		return s.Chunks.Rewritten > 0
	})
	r.note("repack has rewritten chunks")
	r.pass(reclaimed)
	r.drill()
	return r.loseMetadata(moment)
}

func needFarZone(r *round) {
	r.insist(r.living[0], "node", "label", r.living[len(r.living)-1].Name, "--zone", "away")
	r.copyTo("away")
}

func needFarBucket(r *round) {
	r.addBucket()
	r.copyTo(buckettest.Name)
}

// copyTo asks for a far copy of everything, after one directory has got a policy of its own. It
// comes before any deletion, because what is in the trash already gets no far copy.
func (r *round) copyTo(far string) {
	r.prepare(steady)
	m := r.living[0]
	r.insist(m, "policy", "set", filepath.Join(m.Mount, steady.name), "copies=3")
	r.insist(m, "policy", "set", m.Mount, "far="+far)
}

// loseSite cuts all power. The far copy must have all up to the moment that status has stated.
func (r *round) loseSite() {
	const rounding = 10 * time.Millisecond
	var moment time.Duration
	since, end := now(), r.slowDown()
	r.await(healLimit, "a recovery point", func() bool {
		s, _ := r.living[0].Status()
		if len(s.Far) == 0 || s.Far[0].LagSeconds == nil || s.Far[0].Partial {
			return false
		}
		moment = now() - time.Since(s.Far[0].AsOf) - rounding
		return moment > since
	})
	r.drill()
	end()
	r.note("the far copy is as of %.3f", moment.Seconds())
	r.pass(time.Second)
	r.blackOut()
	r.undo("", moment)
}

func restoreZone(r *round) func() {
	r.loseSite()
	r.victim = r.living[len(r.living)-1]
	r.restoreHere()
	return func() {
		r.removeOthers()
		r.writeAgain()
	}
}

func restoreBucket(r *round) func() {
	key := strings.TrimSpace(r.insist(r.Leader(r.victim), "store", "key").Out)
	r.loseSite()
	return r.restoreOnNew(key)
}

// restoreOnNew gives the victim a new directory and mount point, which makes it a new machine.
func (r *round) restoreOnNew(key string, flags ...string) (heal func()) {
	m := r.victim
	r.Must(os.RemoveAll(m.Dir))
	m.Dir, m.Mount = m.Dir+"-new", m.Mount+"-new"
	r.Must(os.Mkdir(m.Mount, 0o755))
	m.Cut(false)
	if err := r.onBucket(m, slices.Concat([]string{"backup", "restore", "--from", bucketURL, "--recovery-key", key, "--yes"}, flags, m.Place())...); err != nil {
		r.found("%v", err)
	}
	r.living, r.promoted = []*machine{m}, true
	return func() {
		r.boot(m)
		r.insist(m, "mount", m.Mount)
		r.writeAgain()
	}
}
