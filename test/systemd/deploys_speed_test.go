// This test compares a deploy with rsync to a local disk and a restart. Both send the same
// directory over the same ssh, and run the same server.

package systemd_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	speedFiles  = 10_000
	speedRounds = 3
	speedPace   = 20 * time.Millisecond
)

const plainUnit = `[Service]
WorkingDirectory=/srv/%s
ExecStart=%s
`

// speedProgram starts at once, and shows the mark of one file.
type speedProgram struct {
	program
	title  string
	marked string // that file
	server string // on the plain machine, at port
	port   int
}

var speedPrograms = []speedProgram{
	{
		program{name: "notes", site: notes.site, flags: notes.flags, files: notes.files},
		"a command", "version", "busybox httpd -f -p 8070 -h www", 8070,
	},
	{
		program{name: "static", site: staticFiles.site, files: map[string]string{"index.html": "MARK confirmed"}},
		"static files", "index.html", "busybox httpd -f -p 8071", 8071,
	},
	{
		program{name: "php", site: "php." + domain, flags: "--php", files: map[string]string{"index.php": "<?= 'MARK confirmed';"}},
		"PHP", "index.php", "php -q -S 0.0.0.0:8072", 8072,
	},
}

// deployWay is one way to put the directory live.
type deployWay struct {
	name, command string
	read          func() (string, error)
}

// deployCost is a row of the table.
type deployCost struct {
	live, took, wait time.Duration
	sent, failed     int
}

func (c deployCost) String() string {
	return fmt.Sprintf("%.2f s | %.2f s | %.1f s | %d KiB | %d", c.live.Seconds(), c.wait.Seconds(), c.took.Seconds(), c.sent>>10, c.failed)
}

func TestSpeedOfDeploys(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "bench-deploy" {
		t.Skip("measures deploys: run make suite NAME=bench-deploy")
	}
	d := newDeploys(t, nil)
	d.shell(`nft 'add table ip sent; add chain ip sent out { type filter hook output priority 0; }; add rule ip sent out tcp dport 22 counter'`)
	table := "| application | change | way | first new page | a visitor's longest wait | the command returns | sent | failed requests |\n"
	table += "|---|---|---|---|---|---|---|---|\n"
	for _, p := range speedPrograms {
		if regexp.MustCompile(*survivalApps).MatchString(p.name) {
			table += d.compare(p)
		}
	}
	fmt.Printf("\n%s\n", table)
}

// compare returns the rows of one program.
func (d *deploys) compare(p speedProgram) (rows string) {
	a := d.unpack(p.program)
	d.shell(fmt.Sprintf("honeyant deploy ./%s --site %s %s", a.name, a.site, a.flags))
	d.machines[0].write("/etc/systemd/system/plain-"+p.name+".service", fmt.Sprintf(plainUnit, p.name, p.server))
	ways := d.ways(a, p.port)
	d.shell(ways[1].command)
	for _, w := range ways {
		d.world.await("the first answer by "+w.name, func() error {
			_, err := w.read()
			return err
		})
	}
	measure := func(change string, rounds int) {
		costs := make([][]deployCost, len(ways))
		for range rounds {
			a.edit(nil)
			for i, w := range ways {
				costs[i] = append(costs[i], d.measure(w, mark(a.written)))
			}
		}
		for i, w := range ways {
			rows += fmt.Sprintf("| %s | %s | %s | %s |\n", p.title, change, w.name, medianCost(costs[i]))
		}
	}
	for i := range speedFiles {
		a.save(bulkFile(i), strings.Repeat(fmt.Sprintln("line", i), 200))
	}
	a.files = map[string]string{p.marked: p.files[p.marked]}
	measure("10,000 new files", 1)
	measure("one file of them", speedRounds)
	return rows
}

// medianCost has the median of each column, but all failures.
func medianCost(all []deployCost) (median deployCost) {
	var live, took, wait []time.Duration
	var sent []int
	for _, c := range all {
		live = append(live, c.live)
		took = append(took, c.took)
		wait = append(wait, c.wait)
		sent = append(sent, c.sent)
		median.failed += c.failed
	}
	median.live, median.took, median.wait, median.sent = middle(live), middle(took), middle(wait), middle(sent)
	return median
}

func middle[T cmp.Ordered](all []T) T { return slices.Sorted(slices.Values(all))[len(all)/2] }

func (d *deploys) ways(a *deployed, port int) []deployWay {
	direct := &browser{http.Client{Transport: &http.Transport{DialContext: d.world.dialer.DialContext, DisableKeepAlives: true}}, http.Header{}}
	plain := fmt.Sprintf("http://%s:%d/", d.hosts[0], port)
	return []deployWay{
		{"deploy", "honeyant deploy ./" + a.name, func() (string, error) { return a.browser().ask("GET", a.url(""), "", "confirmed") }},
		{
			"rsync, restart", fmt.Sprintf("rsync -az --delete %s %s:/srv/; ssh %[2]s systemctl restart plain-%[1]s", a.name, d.hosts[0]),
			func() (string, error) { return direct.ask("GET", plain, "", "confirmed") },
		},
	}
}

// sent counts the bytes that the person's machine has sent to ssh.
func (d *deploys) sent() int {
	out, err := d.person.Command(d.t.Context(), "nft", "list", "table", "ip", "sent").Output()
	check(d.t, err)
	count, err := strconv.Atoi(mustFind(d.t, `bytes (\d+)`, string(out)))
	check(d.t, err)
	return count
}

func (d *deploys) measure(w deployWay, mark string) deployCost {
	ctx, stop := context.WithCancel(d.t.Context())
	defer stop()
	before, began := d.sent(), time.Now()
	visits := &chore{successes: []time.Time{began}}
	var live time.Duration
	isLive, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for last := false; !last; {
			last = wait.For(ctx, speedPace) != nil
			page, err := w.read()
			if err != nil {
				visits.failures = append(visits.failures, failure{err: err})
				continue
			}
			visits.successes = append(visits.successes, time.Now())
			if live == 0 && strings.Contains(page, mark) {
				live = time.Since(began)
				close(isLive)
			}
		}
	}()
	d.shell(w.command)
	took := time.Since(began)
	select { // a restart returns before the server listens
	case <-isLive:
	case <-time.After(stepLimit):
		d.t.Errorf("%s has not brought the new page", w.command)
	}
	stop()
	<-ended
	cost := deployCost{live: live, took: took, wait: visits.longestGap(), sent: d.sent() - before, failed: len(visits.failures)}
	d.t.Logf("%s, begun at %s: %s", w.name, began.Format(time.StampMilli), cost)
	return cost
}
