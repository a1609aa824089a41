package roundtrips

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/sim"
)

// cost is the round trips that a call waits for, and the commits and bytes that it causes, also
// after it has returned. The three share a number so that a table can add them.
type cost uint64

const (
	oneTrip   cost = 1 << 48
	oneCommit cost = 1 << 32
	kib       cost = 1 << 10
)

var units = [...]string{"round trips", "commits", "KiB"}

func (c cost) inUnits() [3]float64 {
	return [...]float64{float64(c / oneTrip), float64(c % oneTrip / oneCommit), float64(c % oneCommit / kib)}
}

// The steps that the promises need. A budget is a sum of them.
const (
	free = cost(0)
	// Ask the leader for what a lease then covers, or for an exclusive lease.
	ask = oneTrip + kib
	// Ask for what no lease covers: the leader must make sure that it still leads.
	verify = 2*oneTrip + kib
	// Make another machine give up its lease.
	recall = oneTrip
	// A change that is durable on return: to the leader, and from there to another voter.
	commit = 2*oneTrip + oneCommit + kib
	// A change under an exclusive lease, which the journal commits within a second.
	later = oneCommit + kib
	// The bytes of a small file, to its two stores: in the background, or while the call waits.
	send   = 2 * smallSize
	upload = oneTrip + send
	// Those bytes from one store.
	download = oneTrip + smallSize
)

const (
	smallSize = 16 << 10
	largeSize = 260 << 10 // a copy shares such a file's extents
)

// A budget is one row of a door's table.
type budget struct {
	name string // the operation, and after a comma which case of it
	call program
	// alone: A made the files. cold: A knows only their directory, and nobody has a lease on them.
	// beside: A made them, and B has just read them.
	alone, cold, beside cost
}

// A program prepares a call, which does not count, and returns it.
type program func(p thread) (call func())

// A door is a way to the files.
type door struct {
	budgets []budget
	// above has the cells that cost more than twice their budget, with what they may cost.
	// README.md explains each.
	above map[string]cost
	fill  func(p thread, row string)    // makes the files that the calls use
	read  func(p thread) (close func()) // is the reader on B
	// change rewrites the file that the calls use, and adds another beside it. It syncs neither.
	change func(p thread)
}

var situations = [...]string{"alone", "cold", "beside a reader", "beside a competitor", "with changes pending"}

// The indexes of the last two situations.
const competing, pending = 3, 4

// changes reports whether the call has anything to commit.
func (b budget) changes() bool { return b.alone.inUnits()[1] > 0 }

// inEach returns the budget for each situation. A competitor on B has just made and stored its
// changes, and must give up its leases. A's own pending changes cost only a call
// that has to follow them to the leader.
func (b budget) inEach() []cost {
	behind := b.alone
	if b.changes() {
		behind += upload + commit
	}
	return []cost{b.alone, b.cold, b.beside, max(b.cold, b.beside) + ask + recall, behind}
}

func (b budget) cell(situation int) string { return b.name + ": " + situations[situation] }

// check fails if a cell costs more than twice its budget.
func (d door) check(t *testing.T) {
	most := map[string]float64{}
	for _, b := range d.budgets {
		for situation, allowed := range b.inEach() {
			cell := b.cell(situation)
			for unit, n := range (2 * allowed).inUnits() {
				most[cell+", "+units[unit]] = max(n, d.above[cell].inUnits()[unit])
			}
		}
	}
	check(t, most, d.measure)
}

func (d door) measure(c *colony) {
	for i, b := range d.budgets {
		d.fill(c.b.in(fmt.Sprint("cold/", i)), b.name)
		c.b.settle() // so that no two rows share a chunk
	}
	c.Stop(machineB) // which ends its leases
	c.b = mount(c.Start(machineB), c.TB, "work")
	for _, dir := range []string{"alone", "beside", "contested", "behind"} {
		c.a.mkdirAll(dir)
	}
	c.spread(trip)
	for i, b := range d.budgets {
		alone, cold, beside := fmt.Sprint("alone/", i), fmt.Sprint("cold/", i), fmt.Sprint("beside/", i)
		contested, behind := fmt.Sprint("contested/", i), fmt.Sprint("behind/", i)
		for _, dir := range []string{alone, beside, contested, behind} {
			d.fill(c.a.in(dir), b.name)
		}
		c.a.in(cold).stat(".")
		c.a.settle()
		sim.Sleep(1100 * time.Millisecond) // so that no row prefetches for the next
		costs := []any{b.name, c.costOf(b.cell(0), b.call(c.a.fork().in(alone))), c.costOf(b.cell(1), b.call(c.a.fork().in(cold)))}
		call := b.call(c.a.fork().in(beside))
		closeReader := d.read(c.b.in(beside))
		sim.Sleep(300 * time.Millisecond) // for what B prefetches
		costs = append(costs, c.costOf(b.cell(2), call))
		closeReader()
		c.a.closeAll()
		call = b.call(c.a.fork().in(contested))
		d.change(c.b.fork().in(contested))
		c.b.settle()
		sim.Sleep(300 * time.Millisecond) // its turn is over
		costs = append(costs, c.costOf(b.cell(competing), call), c.costBehind(b, d, c.a.fork().in(behind)))
		c.TB.Logf("%-34s alone %-12v cold %-12v reader %-12v competitor %-12v pending %v", costs...)
		c.a.closeAll()
	}
}

// costBehind counts a call on A while changes are pending there. One that changes nothing is not
// charged for their later flush.
func (c *colony) costBehind(b budget, d door, p thread) string {
	call := b.call(p)
	c.a.settle()
	d.change(p.fork())
	if b.changes() {
		return c.count(b.cell(pending), call, c.a.settle)
	}
	return c.count(b.cell(pending), call, func() {})
}

// costOf counts a call on A, with all that A still has to store after it.
func (c *colony) costOf(cell string, call func()) string {
	c.a.settle()
	return c.count(cell, call, c.a.settle)
}

// count counts the round trips of a call, and its commits and bytes until after has returned.
func (c *colony) count(cell string, call, after func()) string {
	defer c.trace.follow(c.Cluster, cell)()
	began, commits, bytes := time.Now(), c.trace.commits.Load(), c.trace.bytes.Load()
	call()
	trips := float64(time.Since(began)) / float64(c.trip)
	c.trace.note("---- the call returns")
	after()
	counts := []float64{math.Round(trips), float64(c.trace.commits.Load() - commits), float64((c.trace.bytes.Load() - bytes) >> 10)}
	for unit, n := range counts {
		c.keepBest(cell+", "+units[unit], n)
	}
	return fmt.Sprint(counts)
}

func (p thread) settle() {
	p.closing.Wait()
	p.check(p.v.Sync(p.ctx))
}

// covers fails unless the table has a row for each of the operations, and for no other.
func (d door) covers(t *testing.T, operations []string) {
	var rows []string
	for _, b := range d.budgets {
		op, _, _ := strings.Cut(b.name, ",")
		rows = append(rows, op)
		if !slices.Contains(operations, op) {
			t.Errorf("the code has no operation %q", op)
		}
	}
	for _, op := range operations {
		if !slices.Contains(rows, op) {
			t.Errorf("%q has no budget: add a row to its table in test/roundtrips", op)
		}
	}
}

// inspect visits the syntax of the files that match a pattern, except tests.
func inspect(t *testing.T, pattern string, visit func(ast.Node)) {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(n)
		}
	}
}
