package order

// A database syncs all the time, so it shows even short waits for another program's files. It runs
// alone before and after the copy, so that a drift of the host shows too.

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

var lineMbit = flag.Int64("mbit", 12, "the speed of the benchmark's line to the bucket")

const benchSeconds = 12

func BenchmarkPostgreSQLBesideASlowCopy(b *testing.B) {
	c := localcluster.Start(b, localcluster.Options{Namespaces: true, Sessions: true, Memory: "400MiB"})
	m, source := c.Machines[1], filepath.Join(c.Dir, "source")
	photos := filepath.Join(m.Mount, photosDir)
	bucket := addSlowBucket(m, photos, *lineMbit)
	c.Must(mkdir(source))
	for n := range int64(4 * benchSeconds * time.Second / bucket.timeFor(photoSize)) {
		c.Must(os.WriteFile(filepath.Join(source, nameOf(n)), content(n, photoSize), 0o644))
	}
	pace := startPostgreSQL(b, m)
	for b.Loop() {
		b.ReportMetric(pace(), "tps-before")
		cp := m.Spawn(m.Command(b.Context(), "cp", "-r", source, photos), filepath.Join(c.Dir, "cp.log"))
		began, before := time.Now(), bucket.carried.Load()
		b.ReportMetric(pace(), "tps-beside")
		b.ReportMetric(100*float64(bucket.timeFor(bucket.carried.Load()-before))/float64(time.Since(began)), "%-of-line")
		cp.Signal(syscall.SIGTERM)
		cp.Exited(endLimit)
		mustRun(m, "sync", photos)
		b.ReportMetric(pace(), "tps-after")
	}
	b.ReportMetric(0, "ns/op")
}

// startPostgreSQL runs a server on a mount. pace returns its transactions per second.
func startPostgreSQL(b *testing.B, m *machine) (pace func() float64) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pgbench")
	if len(found) == 0 {
		b.Fatal("this needs PostgreSQL: apt-get install postgresql")
	}
	run := func(name string, args ...string) string {
		program := filepath.Join(filepath.Dir(found[0]), name)
		return mustRun(m, "runuser", slices.Concat([]string{"-u", "postgres", "--", program}, args)...)
	}
	data, sockets := filepath.Join(m.Mount, "database"), filepath.Join(m.Colony.Dir, "sockets")
	mustRun(m, "install", "-d", "-o", "postgres", data, sockets)
	run("initdb", "--no-sync", data)
	run("pg_ctl", "start", "-D", data, "-l", filepath.Join(sockets, "log"), "-o", "-h '' -k "+sockets)
	b.Cleanup(func() { run("pg_ctl", "stop", "-m", "immediate", "-D", data) })
	run("pgbench", "-h", sockets, "-i", "-s", "4", "postgres")
	return func() float64 {
		out := run("pgbench", "-h", sockets, "-n", "-c", "4", "-T", strconv.Itoa(benchSeconds), "postgres")
		match := regexp.MustCompile(`tps = ([\d.]+)`).FindStringSubmatch(out)
		if match == nil {
			b.Fatalf("pgbench printed no result:\n%s", out)
		}
		tps, err := strconv.ParseFloat(match[1], 64)
		m.Colony.Must(err)
		return tps
	}
}
