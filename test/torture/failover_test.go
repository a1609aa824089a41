package torture

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/sqlshell"
)

// movesWithin is the promise of honeyant run: from a failure to the command's start elsewhere.
const movesWithin = 10 * time.Second

var (
	failOvers = flag.Int("failovers", 0, "fail both databases over so many times")
	atOnce    = flag.Int("at_once", 1, "colonies that share those fail-overs")
)

// databases are the workloads that run under honeyant run. They are not in the default mix.
var databases = []workload{
	{name: "one-sqlite", needs: []string{"sqlite3"}, step: serveSQLite, audit: auditSQLite,
		prepare: func(p *program) error { return p.createSQLite(p.key("db"), "wal") }},
	{name: "one-postgres", needs: []string{postgresProgram("postgres")}, prepare: preparePostgres, step: servePostgres, audit: auditPostgres},
}

// terminated is set in a program that honeyant run has asked to stop.
var terminated atomic.Bool

func stopAtSIGTERM() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	context.AfterFunc(ctx, func() { terminated.Store(true) })
}

// listAndInsert shows the history what survived the last fail-over, and then adds rows.
func (p *program) listAndInsert(s *sqlshell.Shell, key, statement string) {
	if p.do(op{Do: list, Key: key}, func(o *op) error {
		rows, err := s.Ask("select id from t;")
		if err == nil {
			o.Values, err = numbers(rows)
		}
		return err
	}) {
		p.insert(s, key, statement)
	}
}

func serveSQLite(p *program) {
	p.do(op{Do: other, Key: p.key()}, func(*op) error {
		s, err := p.sqlite(p.key("db"))
		defer s.Quit()
		if err = errors.Join(err, s.Expect("pragma journal_mode;", "wal")); err == nil {
			p.listAndInsert(s, p.key("db"), sqliteInsert)
		}
		return err
	})
}

func servePostgres(p *program) {
	p.do(op{Do: other, Key: p.key()}, func(*op) error {
		return p.withPostgres(func(s *sqlshell.Shell) error {
			p.listAndInsert(s, p.key(), postgresInsert)
			return nil
		})
	})
}

// tally counts the fail-overs of all colonies.
type tally struct {
	begun atomic.Int32

	mu              sync.Mutex
	kinds           map[string]int
	starts, commits []time.Duration // from the fault, of the slower database
	rows            int
}

func (y *tally) String() string {
	if len(y.starts) == 0 {
		return "no fail-over"
	}
	figures := func(all []time.Duration) string {
		slices.Sort(all)
		return fmt.Sprintf("median %.1f s, longest %.1f s", all[len(all)/2].Seconds(), all[len(all)-1].Seconds())
	}
	text := fmt.Sprintf("%d fail-overs of both databases %v\nuntil the command starts: %s\nuntil its first commit: %s",
		len(y.starts), y.kinds, figures(y.starts), figures(y.commits))
	quick, _ := slices.BinarySearch(y.starts, movesWithin)
	return text + fmt.Sprintf("\n%d starts took more than %s; %d acknowledged commits were read back", len(y.starts)-quick, movesWithin, y.rows)
}

// TestFailOver strikes the machine that runs SQLite and PostgreSQL under honeyant run.
func TestFailOver(t *testing.T) {
	if *failOvers == 0 {
		t.Skip("run by make suite NAME=failover")
	}
	*seed = cmp.Or(*seed, 1+rand.Uint64N(1e9))
	name := func(f fault) string { return f.name }
	chosen := choose(t, *onlyFaults, choose(t, "cut,pause,kill", faults, name), name)
	var plans []plan
	for _, f := range chosen {
		for role := range strings.SplitSeq(*onlyVictims, ",") {
			plans = append(plans, plan{fault: f, role: role})
		}
	}
	r := newRun(t, chosen, databases)
	r.again = strings.Replace(r.again, "make suite NAME=torture", "make suite NAME=failover", 1)
	fmt.Println(r.again)
	y := &tally{kinds: map[string]int{}}
	var colonies sync.WaitGroup
	for n := range *atOnce {
		colonies.Go(func() {
			t.Run(fmt.Sprint("colony", n+1), func(sub *testing.T) {
				chance, cards := rand.New(rand.NewPCG(*seed, uint64(n))), deck[plan]{all: plans}
				s := newServices(newColony(sub, r, 3), chance)
				for !t.Failed() && int(y.begun.Add(1)) <= *failOvers {
					s.failOver(cards.deal(chance), y)
				}
				s.finish(y)
			})
		})
	}
	colonies.Wait()
	fmt.Println(y)
}

// services is a colony whose machines all have a runner for each database.
type services struct {
	*round
	runners map[*machine][]*localcluster.Process
}

func newServices(c *colony, chance *rand.Rand) *services {
	s := &services{round: &round{colony: c, plan: plan{chance: chance}}, runners: map[*machine][]*localcluster.Process{}}
	for _, w := range databases {
		s.prepare(w)
	}
	for _, m := range c.living {
		s.startRunners(m)
	}
	return s
}

// address is a file that the hooks make and remove.
func (s *services) address(m *machine, w workload) string {
	return filepath.Join(s.work, m.Name+"-"+w.name+".address")
}

func (s *services) startRunners(m *machine) {
	s.runners[m] = nil
	for _, w := range databases {
		s.runners[m] = append(s.runners[m], s.spawn(m, program{Workload: w.name, Task: "serve", Seed: s.chance.Uint64()},
			m.Program, "--dir", m.Dir, "run", "--one", filepath.Join(m.Mount, w.name),
			"--up", fmt.Sprintf("touch %q", s.address(m, w)), "--down", fmt.Sprintf("rm -f %q", s.address(m, w)), "--"))
	}
}

// settled waits until each database runs, and all other machines stand by.
func (s *services) settled() (all []api.ServiceStatus) {
	s.await(callsEnd, "the services to run, with two machines standing by", func() bool {
		for m, runners := range s.runners {
			if slices.ContainsFunc(runners, func(p *localcluster.Process) bool { return p.Exited(0) }) {
				s.found("a runner on %s has ended: see its log", m.Name)
			}
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), slack)
		defer cancel()
		all = nil
		err := api.NewClient(s.living[0].Dir).Call(ctx, "service.ls", nil, &all)
		return err == nil && len(all) == len(databases) && !slices.ContainsFunc(all, func(one api.ServiceStatus) bool {
			return one.State != "running" || len(one.Standby) < len(s.living)-1
		})
	})
	return all
}

// gather hands both databases over to a machine with a role, and makes that the victim.
func (s *services) gather(role string) {
	all := s.settled()
	leader := s.Leader(s.living[0])
	if s.victim = leader; role == "follower" {
		followers := without(s.living, leader)
		s.victim = followers[max(0, slices.IndexFunc(followers, func(m *machine) bool { return m.Name == all[0].Name }))]
	}
	for _, one := range all {
		if one.Name != s.victim.Name {
			s.victim.OK("service", "handover", filepath.Join(s.victim.Mount, filepath.Base(one.Path)), "--to", s.victim.Name)
		}
	}
	s.firstOps(now(), "a commit on "+s.victim.Name, func(o op) bool { return o.Machine == s.victim.Name && o.Do == add && o.succeeded() })
}

// firstOps waits for a line of each database that began after since, and returns the later one.
func (s *services) firstOps(since time.Duration, what string, match func(op) bool) (last op) {
	for _, w := range databases {
		s.await(callsEnd, what+" of "+w.name, func() bool {
			return s.recorded(func(o op) bool {
				found := o.Workload == w.name && o.Begin > since && match(o)
				if found && o.End > last.End {
					last = o
				}
				return found
			})
		})
	}
	return last
}

func (s *services) failOver(p plan, y *tally) {
	s.first = len(s.history.ops)
	s.gather(p.role)
	s.pass(time.Duration(s.chance.IntN(1000)) * time.Millisecond)
	s.crashes += len(databases)
	kind := p.fault.name + "/follower"
	if s.Leader(s.victim) == s.victim {
		kind = p.fault.name + "/leader"
	}
	if s.chance.IntN(2) == 0 {
		s.aim()
	}
	victim := s.victim
	s.note("%s on %s", kind, victim.Name)
	s.harmed[victim], s.struck = true, now()
	heal := p.fault.strike(s.round)

	start := s.firstOps(s.struck, "the start elsewhere", func(o op) bool { return o.Machine != victim.Name && o.End != 0 }).Begin
	if took := s.clock.Between(s.struck, start); took > movesWithin+slack {
		s.found("a fail-over took %s, but %s are promised", took, movesWithin)
	}
	if p.fault.name == "cut" {
		s.await(slack, "the cut-off machine to kill its commands", func() bool { return !s.hasAddress(victim) })
	}
	early := s.chance.IntN(2) == 0 // the old machine returns during the recovery
	if early {
		heal()
	}
	commit := s.firstOps(s.struck, "a commit elsewhere", func(o op) bool { return o.Machine != victim.Name && o.Do == add && o.succeeded() }).End
	if !early {
		heal()
	}
	s.awaitWhole()
	if p.fault.name == "kill" {
		s.startRunners(victim)
	}
	s.await(callsEnd, "the old processes and addresses of "+victim.Name+" to go", func() bool {
		return len(victim.Programs()) <= len(databases) && !s.hasAddress(victim) ||
			slices.ContainsFunc(s.settled(), func(one api.ServiceStatus) bool { return one.Name == victim.Name }) // it has moved back
	})
	delete(s.harmed, victim)
	s.checkHistory()

	y.mu.Lock()
	defer y.mu.Unlock()
	y.kinds[kind]++
	y.starts, y.commits = append(y.starts, start-s.struck), append(y.commits, commit-s.struck)
	s.note("fail-over %d (%s): started after %.1f s, committed after %.1f s", len(y.starts), kind, (start - s.struck).Seconds(), (commit - s.struck).Seconds())
}

func (s *services) hasAddress(m *machine) bool {
	return slices.ContainsFunc(databases, func(w workload) bool { return exists(s.address(m, w)) })
}

// finish stops the runners, and lets the databases check themselves.
func (s *services) finish(y *tally) {
	s.settled()
	runners := slices.Concat(s.runners[s.living[0]], s.runners[s.living[1]], s.runners[s.living[2]])
	for _, p := range runners {
		p.Signal(syscall.SIGTERM)
	}
	for _, p := range runners {
		s.await(callsEnd, "a runner to stop", func() bool { return p.Exited(0) })
		if !p.Cmd.ProcessState.Success() {
			s.found("a runner has stopped with %s: see its log", p.Cmd.ProcessState)
		}
	}
	auditor := pick(s.chance, s.living)
	for _, w := range databases {
		auditor.OK("owner", "take", filepath.Join(auditor.Mount, w.name)) // a former owner is kept out
		s.task(auditor, "audit", w)
	}
	s.checkHistory()
	s.checkFsck(auditor)
	y.mu.Lock()
	defer y.mu.Unlock()
	for _, o := range s.history.ops {
		if o.Do == add && o.succeeded() {
			y.rows++
		}
	}
}
