// This test types doc/guides/frameworks.md: each framework's new project goes live from a clone, on
// a machine of its own. A visitor checks that page, script and secret belong to one release.

package systemd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/shown"
)

const (
	frameworksPage = "../../doc/guides/frameworks.md"
	// frameworksDir is what frameworks.sh has filled.
	frameworksDir = "../../bin/frameworks"
	nextDeploy    = "honeyant deploy ./shop --commit HEAD"
)

// shop is a framework's project, with the colony that runs it. Its repository is ./origin on the
// person's machine, and the deploys take the clone ./shop.
type shop struct {
	*world
	framework
	page    string
	blocks  []string // of the framework's section
	commits int
	live    *customer
}

func TestFrameworks(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "frameworks" {
		t.Skip("builds and deploys real projects: run make suite NAME=frameworks")
	}
	chosen := 0
	for _, f := range frameworks {
		if regexp.MustCompile(*survivalApps).MatchString(f.name) {
			chosen++
			t.Run(f.name, func(t *testing.T) { newShop(t, f).followThePage() })
		}
	}
	if chosen == 0 {
		t.Fatalf("no framework matches %s", *survivalApps)
	}
}

// It needs no machine, so CI notices a change of the page that the suite cannot follow.
func TestThePageOnFrameworksHasWhatItsSuiteTypes(t *testing.T) {
	for _, f := range frameworks {
		readRecipe(t, f)
	}
}

func pageSection(page, heading string) string {
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return section
}

// readRecipe returns a section's blocks. The last two are the settings and the making of shop.env.
func readRecipe(t *testing.T, f framework) (page string, blocks []string) {
	t.Helper()
	text, err := os.ReadFile(frameworksPage)
	check(t, err)
	for _, b := range shown.Blocks(pageSection(string(text), f.heading)) {
		blocks = append(blocks, fromPage.Replace(b.Script())+"\n")
	}
	if len(blocks) != len(f.appendTo)+2 {
		t.Fatalf("the recipe for %s has %d blocks, and the test takes %d", f.heading, len(blocks), len(f.appendTo)+2)
	}
	return string(text), blocks
}

func newShop(t *testing.T, f framework) *shop {
	packages := repository(t, f.debian...)
	s := &shop{world: newWorld(newFleet(t, 1)), framework: f}
	s.page, s.blocks = readRecipe(t, f)
	c := s.addSystem("/", "--capability=CAP_NET_ADMIN", "--boot")
	c.stopsFirst = 30 * time.Second // a service may take that long
	c.do("systemctl", "start", "ssh")
	s.admit(c)
	c.useRepository(packages)
	prepared, err := filepath.Abs(filepath.Join(frameworksDir, f.name))
	check(t, err)
	run(t, "cp", "-r", prepared+"/packages", c.root+"/opt/packages")
	c.mustType(f.offline + "\nchmod -R a+rwX /opt/packages")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := c.typed("honeyant status; honeyant app logs shop | tail -40") // it only explains
			t.Logf("%s\n%s", out, c.journal())
		}
	})
	run(t, "cp", "-r", prepared+"/project", s.inOrigin(""))
	s.prepareProject()
	return s
}

func (s *shop) inOrigin(name string) string {
	return filepath.Join(filepath.Dir(s.config), "origin", name)
}

func (s *shop) save(name, text string) {
	check(s.t, os.MkdirAll(filepath.Dir(s.inOrigin(name)), 0o755))
	check(s.t, os.WriteFile(s.inOrigin(name), []byte(text), 0o644))
}

func (s *shop) prepareProject() {
	for i, name := range s.appendTo {
		before, _ := os.ReadFile(s.inOrigin(name)) // the file may be new
		s.save(name, string(before)+s.blocks[i])
	}
	s.save(".honeyant.yaml", s.blocks[len(s.appendTo)])
	s.shell("cd origin; git init -q\n" + s.edits)
	s.commit(nil)
}

// commit gives the project the next mark, and these files in the place of the usual ones.
func (s *shop) commit(instead map[string]string) {
	s.commits++
	for _, files := range []map[string]string{s.files, instead} {
		for name, text := range files {
			s.save(name, strings.ReplaceAll(text, "MARK", mark(s.commits)))
		}
	}
	s.shell(`git -C origin add -A
		git -C origin -c user.name=Otto -c user.email=otto@example.org commit -qm ` + mark(s.commits) + `
		if [ -d shop ]; then git -C shop pull -q; else git clone -q origin shop; fi`)
}

// writeSecrets follows the recipe, and adds the secret that the project shows.
func (s *shop) writeSecrets(name string, secret int) {
	script := strings.NewReplacer("shop.env", name+".env", "shop."+domain, name+"."+domain).Replace(s.blocks[len(s.blocks)-1])
	s.shell(fmt.Sprintf("%secho %s=secret-%d-end >>%s.env", script, shownSecret, secret, name))
}

// shownCommand returns the command in the page's text that begins so.
func (s *shop) shownCommand(begin string) string {
	s.t.Helper()
	found := regexp.MustCompile("`(" + regexp.QuoteMeta(begin) + "[^`]*)`").FindStringSubmatch(s.page)
	if found == nil {
		s.t.Fatalf("the page lacks the command %s", begin)
	}
	return fromPage.Replace(found[1])
}

// expectOutput runs a script on the person's machine.
func (s *shop) expectOutput(script string, wanted ...string) {
	s.t.Helper()
	said := s.shell(script)
	for _, want := range wanted {
		if !strings.Contains(said, want) {
			s.t.Errorf("%s does not print %q", script, want)
		}
	}
}

func (s *shop) followThePage() {
	s.goLive()
	s.live.during(edition{2, 1}, func() {
		s.commit(nil)
		s.shell(s.shownCommand(nextDeploy))
	})
	staging := newCustomer(s.world, "staging")
	s.live.during(edition{2, 1}, func() {
		s.writeSecrets("staging", 9)
		s.shell(s.shownCommand("honeyant app copy"))
		staging.await(edition{2, 9})
	})
	s.live.during(edition{2, 2}, func() {
		s.shell("sed -i s/secret-1-end/secret-2-end/ shop.env; " + s.shownCommand("honeyant app env"))
	})
	s.live.during(edition{2, 2}, func() {
		s.commit(s.unbuildable)
		s.expectOutput("! "+nextDeploy, s.buildError, "the build has failed")
	})
	// The first rollback undoes the secret, and the second the commit.
	for _, earlier := range []edition{{2, 1}, {1, 1}} {
		s.live.during(earlier, func() { s.shell(s.shownCommand("honeyant app rollback")) })
	}
	staging.await(edition{2, 9})
	if s.more != nil {
		s.more(s)
	}
}

// goLive lets the colony enter the address records, which the page leaves to the person.
func (s *shop) goLive() {
	runs := shownRuns(pageSection(s.page, "Going live"))
	if len(runs) != 2 {
		s.t.Fatalf("going live takes %d commands, and should take 2", len(runs))
	}
	s.writeSecrets("shop", 1)
	s.shell(fromPage.Replace(strings.TrimSuffix(runs[0].command, " 10.0.0.2 10.0.0.3")))
	s.shell("honeyant site dns rfc2136 --server " + s.nameServer() + " <" + s.key)
	runs[1].compare(s.t, toPage.Replace(s.shell(runs[1].command)))
	s.live = newCustomer(s.world, "shop")
	s.live.await(edition{1, 1})
}
