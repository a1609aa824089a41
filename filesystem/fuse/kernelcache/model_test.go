package kernelcache

import (
	"cmp"
	"flag"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

// model is a Cache between a kernel, a volume, programs and other machines.
type model struct {
	scheduler
	kernel
	c *Cache

	history            []world
	acknowledged       int         // every call that begins now must see this state or a later one
	writes             map[int]int // for each value, the number of states when its write ended
	clock              int
	memory             [firstFile + 2]*memory
	recalls            [firstFile + 2]int
	pushes, dropsPages bool
	without            safeguard
	refuses            bool // the volume refuses writes
	positioned         bool // fcntl has cleared O_APPEND
	trouble            trouble
	sizing             chan struct{} // opens wait for it; see serveEcho
	pushed             map[*thread][]int
	programs           []int
	want               content // the file, for steps that run alone
}

func (m *model) acknowledge(state int) { m.acknowledged = max(m.acknowledged, state) }

// expect fails unless a state from floor on is as a program saw it.
func (m *model) expect(floor int, what string, got any, is func(*world) bool) {
	for i := floor; i < len(m.history); i++ {
		if is(&m.history[i]) {
			return
		}
	}
	m.fail("%s is %v, which no state from %d on has", what, got, floor)
}

// expectBytes checks a read of a whole file. Each cell must be of a state from floor on, or of a
// write in progress. Two known gaps allow a zero: the file was cut there during the read, or a
// write through the pages has extended it over that cell. resized tells of this kernel's calls.
func (m *model) expectBytes(floor int, ino honeyant.Ino, got []int, resized func(cell int) bool) {
	m.log("has read %v", got)
	m.expect(floor, "the length", len(got), func(w *world) bool { return w.of[ino].size <= len(got) })
	for i, v := range got {
		if ended, own := m.writes[v]; own && (ended < 0 || ended > floor) || v == 0 && resized(i) {
			continue
		}
		long := false
		m.expect(floor, "a cell of the bytes", got, func(w *world) bool {
			c := &w.of[ino]
			long = long || i < c.size
			return long && c.cells[i] == v
		})
	}
}

// role is a thread that takes random steps.
type role struct {
	holds bool // it keeps the file open
	steps []step
}

func holder(steps ...step) role { return role{true, steps} }
func anyone(steps ...step) role { return role{false, steps} }

type scenario struct {
	name    string
	trouble trouble
	roles   []role
}

// trouble is what sets a scenario's machine apart.
type trouble int

const (
	_              trouble = iota
	private                // no other machine has the file open
	restarted              // the file has changed while the daemon was away, and a program has kept it open
	failingNotices         // at random
	noNudges
	privateWithoutNudges
	slowPushes // they may miss their deadline
	manyNames  // a listing verifies them
)

var scenarios = []scenario{
	{"alone", 0, []role{anyone(cat, openAndMap, update, overwrite, appendTo, stat, list, writeThere, forgeThere, cutThere, createThere, renameThere, lose, evict, rest)}},
	{"database", private, []role{holder(read, write, write, fsync, stat, permission, chmodThere, forgeThere, lose, lockAndMap, glance, cat, truncate, chmod)}},
	{"connections", private, []role{anyone(update, update, cat, openAndMap, stat, overwrite, appendLater, forgeThere, lose, evict, rest)}},
	{"growing", 0, []role{holder(read), holder(read, lockAndMap), anyone(stat, cat, glance), anyone(appendThere)}},
	{"log", private, []role{holder(read), holder(read), anyone(appendTo), anyone(stat, cat)}},
	{"opens", 0, []role{anyone(openAndMap, cat), anyone(openAndMap, openAndPeek), anyone(stat, evict), anyone(writeThere, forgeThere, appendThere)}},
	{"locks", 0, []role{holder(lockAndMap), holder(read, peek, lockAndMap), anyone(stat), anyone(writeThere, forgeThere, cutThere)}},
	{"writers", private, []role{holder(write, read), holder(read, peek, write), anyone(stat, cat, openAndPeek)}},
	{"overwriters", private, []role{holder(read, peek), anyone(overwrite, update), anyone(openAndPeek, cat)}},
	{"truncations", private, []role{holder(write, truncate), holder(read), anyone(stat, cat)}},
	{"shared", 0, []role{holder(write, write, read), holder(lockAndMap, read), anyone(stat), anyone(writeThere, appendThere)}},
	{"shrinking", 0, []role{holder(write, read), anyone(stat, glance), anyone(cutThere, appendThere)}},
	{"shrinking while closed", 0, []role{anyone(update, openAndClose), anyone(stat), anyone(cutThere, appendThere)}},
	{"random reads", 0, []role{anyone(openAndPeek), anyone(openAndMap), anyone(forgeThere, overwrite)}},
	{"shrinking under a page", 0, []role{holder(writeLast, peek), anyone(stat), anyone(cutThere)}},
	{"mapping", private, []role{holder(store, store, rewrite, extend, patch, storeInVain, loseLock, verify), anyone(flush)}},
	{"names", 0, []role{anyone(stat, cat, evict), anyone(stat, glance), anyone(renameThere, writeThere), anyone(renameThere, writeThere)}},
	{"directory", private, []role{anyone(statDir), anyone(statDir, mkdir)}},
	{"inner mount", 0, []role{anyone(stat, mountInside, createThere)}},
	{"bound directory", 0, []role{anyone(stat, bind, mountInsideBound, createThere)}},
	{"listings", 0, []role{anyone(listLater), anyone(createAndRest)}},
	{"listed names", 0, []role{anyone(glance, stat), anyone(createThere, renameThere)}},
	{"missing names", 0, []role{anyone(statOther), anyone(statOther, stat), anyone(createThere)}},
	{"own names", 0, []role{anyone(statOther), anyone(toggleHere, statOther), anyone(toggleHere, stat)}},
	{"contended names", 0, []role{anyone(statOther, stat), anyone(toggleHere), anyone(createThere, renameThere)}},
	{"many names", manyNames, []role{anyone(statOther, stat), anyone(statOther, stat), anyone(createThere, renameThere)}},
	{"many missing names", manyNames, []role{anyone(statOther), anyone(statOther, stat), anyone(createThere)}},
	{"many contended names", manyNames, []role{anyone(statOther, stat), anyone(toggleHere), anyone(createThere, renameThere)}},
	{"many names and a mount", manyNames, []role{anyone(stat, mountInside), anyone(statOther), anyone(createThere)}},
	{"idle mapping", 0, []role{holder(mapLater, peek, lockAndMap), anyone(stat, cat)}},
	{"ACL", 0, []role{anyone(checkACL, statDir, createThere, rest)}},
	{"commit", private, []role{holder(write, write, read, forgeDuringCommit, changeInVain)}},
	{"restart", restarted, []role{holder(read, lockAndMap, list)}},
	{"restart of a writer", restarted, []role{holder(write, writeLast), anyone(stat)}},
	{"echo", 0, []role{holder(lockAndMap, read), anyone(echo), anyone(appendThere)}},
	{"echo and opens", 0, []role{anyone(openAndMap), anyone(echo), anyone(appendThere, forgeThere)}},
	{"failing notices", failingNotices, []role{holder(lockAndMap), anyone(openAndMap, openAndMap, stat), anyone(forgeThere, forgeThere, chmodThere)}},
	{"no nudges", noNudges, []role{holder(read, stat, cutThere, cutThere, seekEnd)}},
	{"slow pushes", slowPushes, []role{anyone(openAndPeek), anyone(forgeThere)}},
	{"two logs", 0, []role{holder(read), anyone(appendTo), anyone(stat), anyone(appendThere)}},
	{"own changes", private, []role{holder(truncate, chmod), holder(read, peek), anyone(forgeThere)}},
	{"mapped writes", private, []role{holder(writeAndMap), holder(peek), anyone(openAndClose)}},
	{"own reads", private, []role{holder(writeAndRead), anyone(openAndPeek, cat)}},
	{"listed file", private, []role{holder(read, lockAndMap), holder(glanceAndRead), anyone(forgeThere)}},
	{"listed while closed", 0, []role{anyone(cutAndUpdate), anyone(glance)}},
	{"lapsed lease", private, []role{anyone(openAndLock), anyone(forgeWithoutRecall)}},
	{"cut by name", private, []role{anyone(openAndPeek, cat), anyone(truncateByName)}},
	{"rewrites", private, []role{holder(store, rewrite, verify), anyone(flush)}},
	{"cut after a write", 0, []role{holder(writeAndCut, truncate), anyone(stat)}},
	{"seen while closed", 0, []role{anyone(cutAndUpdate), anyone(stat)}},
	{"mapped reads", 0, []role{anyone(openAndPeek, openAndMap), anyone(stat, glance), anyone(forgeThere)}},
	{"permissions", 0, []role{holder(permission, read), holder(permission, write), anyone(chmodThere, forgeThere)}},
	{"own permissions", 0, []role{holder(read), holder(permission, write, chmod), anyone(chmodThere, forgeThere)}},
	{"permissions without nudges", privateWithoutNudges, []role{holder(read, write, write, laterPermission, chmodThere, lockAndMap, chmod)}},
	{"permissions of a log", 0, []role{holder(read, lockAndMap), holder(permission), anyone(cat, glance), anyone(chmodThere, appendThere)}},
}

func (m *model) startDaemon() {
	m.c = New(Config{
		Calm: time.Duration(m.rng.IntN(4)/3) * time.Second, LazyMtime: m.rng.IntN(4) == 0, Log: slog.New(slog.DiscardHandler),
		Nudges:   func(id uint32) bool { return id != 0 && m.find(id).nudges },
		Idle:     func(id uint32) bool { return m.find(id) == nil },
		Runtime:  m.runtime,
		Siblings: func(uint32) []int { return m.programs },
	})
	m.c.without, m.c.protectFrom, m.c.DropsPages = m.without, pageSize, m.dropsPages
	if m.trouble == manyNames {
		m.c.listFrom = 1
	}
	m.c.Connect()
	if m.rng.IntN(8) > 0 {
		m.c.Enable()
	}
}

// restart fills the kernel's caches, and returns a handle that the next daemon has inherited.
func restart(p *program) (h *Handle) {
	p.named(func(in *kernelInode) {
		h = &Handle{Read: true, Write: true}
		p.open(in, h)
		read(&program{p.model, in, h})
	})
	glance(p)
	p.pause(MaxTimeout)
	p.startDaemon()
	createThere(p)
	[]step{forgeThere, cutThere, appendThere}[p.rng.IntN(3)](p)
	h = &Handle{File: h.File, Ino: h.Ino, Read: true, Write: true}
	p.c.Inherit(h)
	return h
}

// play runs a scenario in the order of a seed, and returns what went wrong first.
func play(s scenario, seed uint64, without safeguard, trace *strings.Builder) string {
	rng := rand.New(rand.NewPCG(seed, 1))
	m := &model{trouble: s.trouble, pushes: rng.IntN(2) == 0, writes: map[int]int{}, pushed: map[*thread][]int{}, clock: 2}
	m.scheduler = scheduler{rng: rng, hold: 2 + rng.IntN(8), trace: trace}
	m.dropsPages, m.without = rng.IntN(3) > 0, without
	m.dropsNames, m.hidesAbsence = rng.IntN(2) == 0, rng.IntN(3) == 0
	m.startDaemon()
	w := world{name: firstFile}
	for i := range 2 {
		w.of[int(firstFile)+i].write(0, slices.Repeat([]int{1 + i}, 1+rng.IntN(mostCells-2)))
	}
	m.history, m.want, m.inodes[rootIno] = []world{w}, w.of[firstFile], &kernelInode{ino: rootIno}
	var shared *Handle // as by threads of one process, of which only one has opened the file
	if s.trouble == restarted {
		m.spawn(func() { shared = restart(&program{model: m}) })
		m.run()
	}
	for i, r := range s.roles {
		act := func(p *program) {
			for range 16 / len(s.roles) {
				m.yield()
				if rng.IntN(2) == 0 {
					m.pause(time.Duration(1+rng.IntN(30)) * tick)
				}
				r.steps[rng.IntN(len(r.steps))](p)
			}
		}
		m.spawn(func() {
			if p := (&program{model: m}); !r.holds {
				act(p)
			} else if i > 0 && rng.IntN(2) == 0 || s.trouble == restarted {
				m.sleep(func() bool { return shared != nil }, 0)
				act(&program{m, m.inodes[firstFile], shared})
			} else {
				p.named(func(in *kernelInode) {
					h := &Handle{Read: true, Write: true}
					m.open(in, h)
					shared = h
					act(&program{m, in, h})
				})
			}
		})
		m.programs = append(m.programs, int(m.made))
	}
	m.run()
	m.trouble = 0
	m.spawn(func() { m.sync(m.walk().in); cat(&program{model: m}) })
	if m.failure == "" {
		m.acknowledge(len(m.history) - 1)
	}
	m.run()
	return m.failure
}

var seeds = flag.Uint64("seeds", 0, "how many orders of each scenario the model tries; default 1000, or 40 with -short")

// No order lets a program read a wrong byte, store one, or see an old name or attribute.
func TestModel(t *testing.T) {
	orders := cmp.Or(*seeds, 1000)
	if testing.Short() {
		orders = cmp.Or(*seeds, 40)
	}
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var failed []uint64
				shortest := ""
				for seed := range orders {
					if play(s, seed, 0, nil) == "" {
						continue
					}
					var trace strings.Builder
					failed = append(failed, seed)
					trace.WriteString(play(s, seed, 0, &trace))
					if shortest == "" || trace.Len() < len(shortest) {
						shortest = trace.String()
					}
				}
				if failed != nil {
					t.Errorf("%d seeds fail, from %d on. The shortest run:\n%s", len(failed), failed[0], shortest)
				}
			})
		})
	}
}

// needed has the scenario that shows the need for each safeguard, and the seed at which the search
// begins. After a change of the model or the cache, enter the seeds that the test logs.
var needed = [safeguards]struct {
	name, scenario string
	seed           uint64
}{
	refuseLateTimeouts:     {"refuseLateTimeouts", "names", 133},
	verifyNames:            {"verifyNames", "alone", 0},
	verifyNamesAgain:       {"verifyNamesAgain", "names", 2729},
	refuseTimeoutsInDoubt:  {"refuseTimeoutsInDoubt", "missing names", 5203},
	spareUnchangedNames:    {"spareUnchangedNames", "inner mount", 1},
	keepUnleasedRecalled:   {"keepUnleasedRecalled", "missing names", 18},
	keepLaterRecalls:       {"keepLaterRecalls", "missing names", 209},
	doubtUnleasedListings:  {"doubtUnleasedListings", "many missing names", 19},
	doubtPartialListings:   {"doubtPartialListings", "many names and a mount", 16},
	awaitNameReplies:       {"awaitNameReplies", "names", 379},
	awaitOwnNames:          {"awaitOwnNames", "own names", 5},
	outwaitAbsence:         {"outwaitAbsence", "missing names", 17},
	expireAttrs:            {"expireAttrs", "alone", 129},
	trackACLs:              {"trackACLs", "ACL", 52},
	queueRecalls:           {"queueRecalls", "names", 79},
	awaitNewInodes:         {"awaitNewInodes", "names", 1510},
	expireOwnChanges:       {"expireOwnChanges", "directory", 110},
	outwaitTimeouts:        {"outwaitTimeouts", "failing notices", 450},
	expireListings:         {"expireListings", "alone", 10},
	expireListingsAgain:    {"expireListingsAgain", "listings", 19},
	expireUnleasedListings: {"expireUnleasedListings", "listings", 3874},
	dropInheritedListings:  {"dropInheritedListings", "restart", 1},
	countChanges:           {"countChanges", "database", 6},
	compareVersions:        {"compareVersions", "alone", 5},
	sealOnlyUnchanged:      {"sealOnlyUnchanged", "opens", 17},
	doubtTentative:         {"doubtTentative", "commit", 0},
	doubtOwnChanges:        {"doubtOwnChanges", "database", 17},
	doubtFailedChanges:     {"doubtFailedChanges", "commit", 0},
	spoilChanged:           {"spoilChanged", "opens", 531},
	spoilByWrites:          {"spoilByWrites", "connections", 3},
	spoilUnfinished:        {"spoilUnfinished", "mapped reads", 590},
	awaitFirstDrop:         {"awaitFirstDrop", "opens", 531},
	forgetInheritedPages:   {"forgetInheritedPages", "restart", 6},
	dropFenced:             {"dropFenced", "mapping", 4},
	refreshForAttrs:        {"refreshForAttrs", "database", 18},
	refreshForLocks:        {"refreshForLocks", "locks", 5},
	refreshForOpens:        {"refreshForOpens", "opens", 14},
	raiseAtFirstOpen:       {"raiseAtFirstOpen", "opens", 1},
	raiseAfterDrop:         {"raiseAfterDrop", "growing", 3},
	awaitEarlierRefresh:    {"awaitEarlierRefresh", "locks", 615},
	repeatFailedRefresh:    {"repeatFailedRefresh", "failing notices", 7},
	dropAfterFailure:       {"dropAfterFailure", "failing notices", 437},
	awaitReaders:           {"awaitReaders", "growing", 22},
	awaitSiblings:          {"awaitSiblings", "growing", 6669},
	awaitReadersOfRefresh:  {"awaitReadersOfRefresh", "two logs", 4036},
	askWhileRefreshing:     {"askWhileRefreshing", "listed file", 683},
	askWhileBehind:         {"askWhileBehind", "growing", 3184},
	noteShortReads:         {"noteShortReads", "growing", 19},
	holdForForcedAttrs:     {"holdForForcedAttrs", "echo", 438},
	refuseOldForcedAttrs:   {"refuseOldForcedAttrs", "echo", 92},
	lowerByNudge:           {"lowerByNudge", "shrinking", 86},
	discardForNudge:        {"discardForNudge", "shrinking under a page", 1002},
	discardAtFirstOpen:     {"discardAtFirstOpen", "seen while closed", 2},
	askWhileOversized:      {"askWhileOversized", "listed while closed", 59},
	leaveShrunkToReply:     {"leaveShrunkToReply", "no nudges", 0},
	rememberSizes:          {"rememberSizes", "shrinking while closed", 601},
	noteWrittenSizes:       {"noteWrittenSizes", "cut after a write", 90},
	forgetInheritedSize:    {"forgetInheritedSize", "restart of a writer", 348},
	noteFailedWrites:       {"noteFailedWrites", "mapping", 5},
	dropBeforeDirect:       {"dropBeforeDirect", "mapping", 7},
	dropAfterDirect:        {"dropAfterDirect", "overwriters", 186},
	dropOvertaken:          {"dropOvertaken", "writers", 77},
	awaitOvertakenPage:     {"awaitOvertakenPage", "mapped writes", 70},
	awaitOvertakenDrops:    {"awaitOvertakenDrops", "own reads", 651},
	filterWriteback:        {"filterWriteback", "mapping", 19},
	awaitWritebacks:        {"awaitWritebacks", "rewrites", 99},
	refuseLatePushes:       {"refuseLatePushes", "random reads", 1231},
	refusePushesToWriters:  {"refusePushesToWriters", "writers", 1},
	blockPushesToRefresh:   {"blockPushesToRefresh", "lapsed lease", 97},
	blockPushesToResize:    {"blockPushesToResize", "cut by name", 1895},
	awaitPushes:            {"awaitPushes", "random reads", 313},
	dropLatePushes:         {"dropLatePushes", "slow pushes", 7714},
	showNewAccess:          {"showNewAccess", "permissions without nudges", 37},
	askAgainForMtime:       {"askAgainForMtime", "database", 130},
	refuseMtimeNudges:      {"refuseMtimeNudges", "shared", 1099},
	holdForMtimeNudge:      {"holdForMtimeNudge", "shared", 111},
	forcePermissions:       {"forcePermissions", "permissions", 0},
	refreshDuringWrites:    {"refreshDuringWrites", "permissions", 3479},
	followFiles:            {"followFiles", "idle mapping", 1},
	noteTailLoaders:        {"noteTailLoaders", "log", 2959},
	doubtLateNudges:        {"doubtLateNudges", "seen while closed", 2260},
}

const mostSeeds = 20_000

func TestEachSafeguardIsNeeded(t *testing.T) {
	for without := safeguard(1); without < safeguards; without++ {
		t.Run(needed[without].name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := scenarios[slices.IndexFunc(scenarios, func(s scenario) bool { return s.name == needed[without].scenario })]
				for seed := needed[without].seed; seed < mostSeeds; seed++ {
					if failure := play(s, seed, without, nil); failure != "" && play(s, seed, 0, nil) == "" {
						t.Logf("%s, seed %d: %s", s.name, seed, failure)
						return
					}
				}
				t.Error("the model does not fail without it: delete it, or let the model show the need")
			})
		})
	}
}
