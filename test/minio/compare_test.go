package minio

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	seed     = flag.Uint64("seed", 0, "of the random requests; 0 chooses one")
	requests = flag.Int("requests", 1000, "how many random requests to send")
)

const (
	page = "../../doc/access/s3.md"
	// details has the differences that rarely matter.
	details = "../../doc/internals/protocols.md"
)

// difference is one that stays. row is the beginning of its row on the page.
type difference struct {
	row     string
	pattern *regexp.Regexp
	seen    bool
}

func lines(name string) (all []string) {
	for line := range strings.Lines(string(must(os.ReadFile(name)))) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			all = append(all, line)
		}
	}
	return all
}

func knownDifferences(t *testing.T) (all []*difference) {
	text, row := string(must(os.ReadFile(page)))+string(must(os.ReadFile(details))), ""
	for _, line := range lines("testdata/differences.txt") {
		if !strings.HasPrefix(line, "| ") {
			all = append(all, &difference{row: row, pattern: regexp.MustCompile(line)})
			continue
		}
		row = line
		if !strings.Contains(text, "\n"+row) {
			t.Errorf("neither %s nor %s has the row %q", page, details, row)
		}
	}
	return all
}

// compare returns each difference as "REQUEST => FIELD: MINIO'S != OURS". Another status makes the
// rest incomparable.
func (p pair) compare(line string) (found []string) {
	theirs, ours := p.minio.ask(line), p.honeyant.ask(line)
	fields := slices.Concat(slices.Collect(maps.Keys(theirs)), slices.Collect(maps.Keys(ours)))
	// MinIO leaves the object's headers in a 416 to HEAD, but not in one to GET.
	refusedRange := strings.HasPrefix(line, "HEAD ") && theirs["status"] == "416"
	if theirs["status"] != ours["status"] || refusedRange {
		fields = []string{"status"}
	}
	slices.Sort(fields)
	for _, field := range slices.Compact(fields) {
		if theirs[field] != ours[field] {
			found = append(found, fmt.Sprintf("%s => %s: %q != %q", line, field, theirs[field], ours[field]))
		}
	}
	return found
}

func TestSameAnswers(t *testing.T) {
	p, known := start(t), knownDifferences(t)
	send := func(line string) {
		for _, found := range p.compare(line) {
			i := slices.IndexFunc(known, func(d *difference) bool { return d.pattern.MatchString(found) })
			if i < 0 {
				t.Error(found)
				continue
			}
			known[i].seen = true
		}
	}
	for _, line := range lines("testdata/requests.txt") {
		send(line)
	}
	for _, d := range known {
		if !d.seen {
			t.Errorf("%s: no answer differs any more by %s", d.row, d.pattern)
		}
	}
	if *seed == 0 {
		*seed = rand.Uint64()
	}
	t.Logf("seed %d", *seed)
	send("PUT /random")
	g := generator{rand.New(rand.NewPCG(*seed, 0))}
	for range *requests {
		for _, line := range g.next() {
			send(line)
		}
	}
}
