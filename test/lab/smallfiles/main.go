// Smallfiles compares what creating and removing small files costs with several builds:
//
//	go run ./test/lab/smallfiles OLD NEW
//
// One pass takes under a second, so one compaction or a busy neighbour can double its cost. So all
// colonies stay up, take turns in a rotating order, and are compared round by round.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const dirs, perDir = 24, 100

var duration = flag.Duration("for", 80*time.Second, "begin no round after this time")

// The Go runtime moves a goroutine between threads, and each thread has its own run of bulk work.
var rows = []struct {
	name    string
	workers int
	pinned  bool
	work    func(dir string) error
}{
	{"create, 1 thread", 1, true, create},
	{"remove, 1 thread", 1, true, remove},
	{"create, 8 threads", 8, true, create},
	{"remove, 8 threads", 8, true, remove},
	{"create, 1 goroutine", 1, false, create},
	{"remove, 1 goroutine", 1, false, remove},
}

// costs are those of a row in each round. All but the flushes are for one file.
type costs struct{ clock, processor, allocations, flushes []float64 }

type build struct {
	*localcluster.Colony
	costs []costs // by row
}

func main() {
	flag.Parse()
	if flag.NArg() < 2 {
		log.Fatal("usage: smallfiles [-for 80s] OLD-PROGRAM NEW-PROGRAM...")
	}
	script := new(localcluster.Script)
	err := script.Try(func() { compare(script) })
	err = errors.Join(err, script.End())
	if err != nil {
		log.Fatal(err)
	}
}

func compare(t localcluster.T) {
	var builds []build
	for _, program := range flag.Args() {
		c := localcluster.Start(t, localcluster.Options{Program: program, Clients: 1, Memory: "384MiB", Sessions: true})
		builds = append(builds, build{c, make([]costs, len(rows))})
	}
	began := time.Now()
	for round := 0; round == 0 || time.Since(began) < *duration; round++ {
		for row := range rows {
			for n := range builds {
				builds[(n+round)%len(builds)].measure(row)
			}
		}
	}
	report(builds)
}

// measure runs a row on the machine without a store. Processor time counts until all is durable.
func (b build) measure(row int) {
	r, mount := rows[row], b.Machines[len(b.Machines)-1].Mount
	before := b.counters()
	used, began := b.processorTime(), time.Now()
	var workers errgroup.Group
	for first := range r.workers {
		workers.Go(func() (err error) {
			if r.pinned {
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
			}
			for n := first; n < dirs && err == nil; n += r.workers {
				err = r.work(fmt.Sprint(mount, "/", n))
			}
			return err
		})
	}
	b.Must(workers.Wait())
	took := time.Since(began)
	b.Must(localcluster.Run("sync", mount))
	c := &b.costs[row]
	c.clock = append(c.clock, perFile(took))
	c.processor = append(c.processor, perFile(b.processorTime()-used))
	after := b.counters()
	rise := func(name string) float64 { return after[name] - before[name] }
	c.allocations = append(c.allocations, rise("go_memstats_mallocs_total")/(dirs*perDir))
	c.flushes = append(c.flushes, rise("honeyant_volume_flushes_total"))
}

// counters adds up the metrics of all daemons.
func (b build) counters() map[string]float64 {
	sums := map[string]float64{}
	for _, m := range b.Machines {
		dial := func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("unix", m.Dir+"/honeyant.sock")
		}
		client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: time.Minute}
		resp, err := client.Get("http://honeyant/metrics")
		b.Must(err)
		text, err := io.ReadAll(resp.Body)
		b.Must(errors.Join(err, resp.Body.Close()))
		for line := range strings.Lines(string(text)) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			n, _ := strconv.ParseFloat(value, 64) // 0 for a comment
			sums[name] += n
		}
	}
	return sums
}

func perFile(d time.Duration) float64 { return float64(d.Microseconds()) / (dirs * perDir) }

// processorTime is that of all daemons.
func (b build) processorTime() (sum time.Duration) {
	for _, m := range b.Machines {
		var used unix.Timespec
		clock := int32(^m.Daemon().Pid()<<3 | 2) // as clock_getcpuclockid(3) makes it
		b.Must(unix.ClockGettime(clock, &used))
		sum += time.Duration(used.Nano())
	}
	return sum
}

func create(dir string) error {
	content := slices.Repeat([]byte("honeyant"), 512)
	err := os.Mkdir(dir, 0o755)
	for n := 0; n < perDir && err == nil; n++ {
		err = os.WriteFile(fmt.Sprint(dir, "/", n), content, 0o644)
	}
	return err
}

func remove(dir string) error { return os.RemoveAll(dir) }

func report(builds []build) {
	fmt.Printf("%d rounds of %d files of 4 KiB. Medians; the ratios to the first program also have their quartiles.\n", len(builds[0].costs[0].clock), dirs*perDir)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	fmt.Fprintln(table, "row\tprogram\tµs a file\tratio\tdaemons' processor µs\tratio\tallocations\tflushes a round")
	for row, r := range rows {
		base := builds[0].costs[row]
		for n, b := range builds {
			c := b.costs[row]
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%.0f\t%.0f\n", r.name, flag.Arg(n),
				against(c.clock, base.clock), against(c.processor, base.processor), quartile(c.allocations, 2), quartile(c.flushes, 2))
		}
	}
	for n, b := range builds {
		fmt.Fprintf(table, "all, with background work\t%s\t\t\t\t%.2f\n", flag.Arg(n), b.processorTime().Seconds()/builds[0].processorTime().Seconds())
	}
}

func against(values, base []float64) string {
	var ratios []float64
	for round, value := range values {
		ratios = append(ratios, value/base[round])
	}
	return fmt.Sprintf("%.0f\t%.2f (%.2f to %.2f)", quartile(values, 2), quartile(ratios, 2), quartile(ratios, 1), quartile(ratios, 3))
}

func quartile(values []float64, n int) float64 {
	sorted, at := slices.Sorted(slices.Values(values)), (len(values)-1)*n
	return (sorted[at/4] + sorted[(at+3)/4]) / 2
}
