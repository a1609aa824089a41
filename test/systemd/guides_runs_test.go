// These tests check that commands print what the guides show. A run is a console block whose lines
// begin with "$ " or with "web1# " to "web3# ", and testdata/runs/PAGE.sh prepares it. Each shown
// line must be printed, in order. Only figures may differ, and "..." stands for any text.

package systemd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/shown"
)

const (
	runsDir = "testdata/runs/"
	// agreed ends a line in which the person answers a question.
	agreed = "[y/N] y"
	// interrupted is the last line of a command that runs until the person presses Ctrl-C.
	interrupted = "^C"
)

var (
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```")
	terminalCode = regexp.MustCompile(`\x1b\[[0-9;]*[A-Za-z]`)

	fromPage = strings.NewReplacer("10.0.0.", subnet+".", "example.org", domain, "web1", "box1", "web2", "box2", "web3", "box3",
		"honeyant up ", "honeyant up --capacity 2GiB ") // their disks are memory
	toPage = strings.NewReplacer(subnet+".", "10.0.0.", domain, "example.org", "box1", "web1", "box2", "web2", "box3", "web3", "box4", "web4", "\r", "")
)

// shownRun is one command of a page, with its output.
type shownRun struct {
	machine int // 0 is the person's
	command string
	output  []string
}

func shownRuns(page string) (all []shownRun) {
	for _, r := range shown.Runs(page) {
		all = append(all, shownRun{r.Machine, r.Command, r.Output})
	}
	return all
}

// missing returns the first text of the page that the command has not printed, or "".
func (r shownRun) missing(printed string) string {
	output := strings.NewReplacer(agreed, "[y/N]", interrupted, "").Replace(strings.Join(r.output, "\n"))
	return shown.Run{Output: strings.Split(output, "\n")}.Missing(printed)
}

// compare fails the test unless the command has printed what the page shows.
func (r shownRun) compare(t *testing.T, printed string) {
	t.Helper()
	if piece := r.missing(printed); piece != "" {
		t.Errorf("%s does not print %q, but:\n%s", r.command, piece, printed)
	} else {
		t.Logf("%s\n%s", r.command, printed)
	}
}

func TestARunMustPrintWhatItsPageShows(t *testing.T) {
	runs := shownRuns("```console\n$ a\nSent 2 files, 3 KiB to ...\n...\nDone? [y/N] y\nweb2# b\n```\n")
	if len(runs) != 2 || runs[1].machine != 2 {
		t.Fatalf("%+v", runs)
	}
	for printed, want := range map[string]bool{
		"Sent 12 files,\n 1.5 MiB to x\nmore\nDone? [y/N] ": true,
		"Sent 2 links, 3 KiB to x\nDone? [y/N] ":            false,
		"Done? [y/N] \nSent 2 files, 3 KiB to x":            false,
	} {
		if got := runs[0].missing(printed) == ""; got != want {
			t.Errorf("%q fits: %t", printed, got)
		}
	}
}

// pagesWithRuns maps the name of each such page to its text.
func pagesWithRuns(t *testing.T) map[string]string {
	pages := map[string]string{}
	paths, _ := filepath.Glob("../../doc/*/*.md") // the pattern is valid
	for _, path := range paths {
		if text := document(t, strings.TrimPrefix(path, "../../")); len(shownRuns(text)) > 0 {
			pages[strings.TrimSuffix(filepath.Base(path), ".md")] = text
		}
	}
	return pages
}

// ownTests are the pages whose runs need more than the colony of TestGuideRuns, each with the test
// that types them.
var ownTests = map[string]string{
	"app-containers": "TestGuideToCompose",
	"break-in":       "TestThePageOnBreakIns",
	"buckets":        "TestThePageOnBuckets",
	"containers":     "TestImageFollowsItsPage",
	"disaster":       "TestThePageOnDisasters",
	"distributions":  "TestDatabasesTakeTheNextVersion",
	"docker":         "TestDocker",
	"failures":       "TestGuideToReplacingAMachine",
	"far-copies":     "TestGuideToAFarBucket",
	"frameworks":     "TestFrameworks",
	"inotify":        "TestInotify",
	"kubernetes":     "TestDaemonSet",
	"layouts":        "TestRecipesForLayouts",
	"object-lock":    "TestThePageOnObjectLock",
	"tutorial":       "TestTutorial",
	"ways-back":      "TestThePageOnWaysBack",
}

// It needs no container, so a page cannot show output that nothing checks.
func TestEachPageWithRunsIsPrepared(t *testing.T) {
	pages := pagesWithRuns(t)
	for name := range ownTests {
		delete(pages, name)
	}
	scripts, _ := filepath.Glob(runsDir + "*.sh")
	for _, script := range scripts {
		name := strings.TrimSuffix(filepath.Base(script), ".sh")
		if pages[name] == "" {
			t.Errorf("%s has no page with runs", script)
		}
		delete(pages, name)
	}
	for name := range pages {
		t.Errorf("%s.md shows runs: write %s%[1]s.sh", name, runsDir)
	}
}

// typeRuns types a page's commands in a directory, and compares their output.
func (f *fleet) typeRuns(t *testing.T, dir, page string) {
	for _, r := range shownRuns(page) {
		r.compare(t, f.typeRun(dir, r))
	}
}

// typeRun returns what a command prints, in the page's terms. A page may show a failure, but then
// it must show some output.
func (f *fleet) typeRun(dir string, r shownRun) string {
	quoted := func(line string) string { return "'" + strings.ReplaceAll(line, "'", `'\''`) + "'" }
	line := fromPage.Replace(r.command)
	if r.machine > 0 {
		line = fmt.Sprintf("ssh root@%s %s", host(r.machine-1), quoted(line))
	}
	if strings.Contains(strings.Join(r.output, "\n"), agreed) {
		line = "echo y | NO_COLOR=1 script -qec " + quoted(line) + " /dev/null"
	}
	if slices.Contains(r.output, interrupted) {
		line = `(sleep 10; printf '\003') | NO_COLOR=1 script -qec ` + quoted(line) + " /dev/null"
	}
	line = "(" + line + ") </dev/null 2>&1"
	if len(r.output) > 0 {
		line += " || true"
	}
	printed := f.shell("cd " + dir + "\n" + line)
	return toPage.Replace(terminalCode.ReplaceAllString(printed, ""))
}

// TestGuideRuns gives all pages one colony, so each must use names of its own.
func TestGuideRuns(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "guides" {
		t.Skip("boots systemd in containers: run make suite NAME=guides")
	}
	f := newFleet(t, 3)
	w := newWorld(f)
	for range 3 {
		c := f.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK")
		c.stopsFirst = 30 * time.Second // a service of the last machine waits that long for its files
		w.admit(c)
		c.mustType("systemctl mask --now mariadb postgresql postgresql@15-main redis-server; systemctl start ssh")
	}
	f.shell("honeyant up --capacity 4GiB --allow sites,services root@" + strings.Join(f.hosts, " root@"))
	f.shell("honeyant site dns rfc2136 --server " + w.nameServer() + " <" + w.key)
	f.machines[0].awaitSpareMachine()
	for name, page := range pagesWithRuns(t) {
		script, err := os.ReadFile(runsDir + name + ".sh")
		if err != nil {
			continue
		}
		t.Run(name, func(own *testing.T) {
			f.t = own
			defer func() { f.t = t }()
			dir := own.TempDir()
			f.shell("cd " + dir + "\n" + fromPage.Replace(string(script)))
			f.typeRuns(own, dir, page)
		})
	}
}

// TestGuideInTheReadme types the README's first block on rented machines that lack all packages.
func TestGuideInTheReadme(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "guides" {
		t.Skip("boots systemd in containers: run make suite NAME=guides")
	}
	h := &hosting{fleet: newFleet(t, 3), packages: blogPackages(t)}
	h.world = newRentedWorld(h.fleet)
	for range 3 {
		h.rent()
	}
	dir := t.TempDir()
	check(t, os.Mkdir(dir+"/blog", 0o755))
	const page = `<?php $db = new mysqli(getenv('DB_HOST'), getenv('DB_USER'), getenv('DB_PASSWORD'), getenv('DB_NAME'), getenv('DB_PORT'));
		echo $db->query('SELECT 6 * 7')->fetch_row()[0];`
	check(t, os.WriteFile(dir+"/blog/index.php", []byte(page), 0o644))
	h.typeRuns(t, dir, consoleBlock.FindString(document(t, "README.md")))
	for _, c := range h.machines {
		c.mustType("ufw status | grep 'Status: active'; ! systemctl is-active first-boot")
	}

	h.world.delayRecords(h.hosts, func() { h.world.point(h.hosts...) })
	for _, address := range h.hosts {
		h.world.await("the blog at "+address, func() error {
			got, err := h.person.Command(t.Context(), "curl", "-fsk", "-m", "10", "--connect-to", "::"+address+":", "https://"+domain).Output()
			if string(got) != "42" {
				return fmt.Errorf("it shows %q: %w", got, err)
			}
			return nil
		})
	}

	// This rule stands for a provider's firewall, which the colony cannot see.
	h.machines[1].mustType("ufw insert 1 deny from " + h.world.address + " to any port 443")
	said := strings.Join(strings.Fields(h.shell("honeyant deploy "+dir+"/blog")), " ")
	if strings.Count(said, "cannot reach") != 1 || !strings.Contains(said, "cannot reach box2 at "+host(1)+":443,") {
		t.Errorf("with one closed port, a deploy says: %s", said)
	}
	h.shell("honeyant deploy " + dir + "/blog --name blog --site my_blog." + domain + " 2>&1 | grep 'can never get a certificate'")
}
