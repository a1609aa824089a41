// A page that does a whole job goes stale when nobody types it. These tests take the commands from
// the pages on sites, the drive and far copies, run them on bare machines, and then break what the
// page says may break. A block that a page gains or loses fails a test that needs no container.

package systemd_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/internal/shown"
)

// guide returns the shell blocks of a page, for the machines of a fleet.
func guide(t *testing.T, page string, count int) (blocks []string) {
	t.Helper()
	here := strings.NewReplacer(building, "", "10.0.0.", subnet+".", "far.example.org", host(3), "example.org", domain,
		"honeyant up", "honeyant up --capacity 1GiB") // their disks are memory
	for _, block := range shellBlock.FindAllStringSubmatch(document(t, page), -1) {
		blocks = append(blocks, here.Replace(block[1]))
	}
	if len(blocks) != count {
		t.Fatalf("%s has %d blocks, and the test runs %d", page, len(blocks), count)
	}
	return blocks
}

func readSiteGuide(t *testing.T) string { return guide(t, "doc/guides/sites.md", 1)[0] }

type driveGuide struct{ setUp, people, clients string }

func readDriveGuide(t *testing.T) driveGuide {
	b := guide(t, "doc/access/drive.md", 3)
	return driveGuide{b[0], b[1], b[2]}
}

type farGuide struct {
	up, bucket, machine, restore string
	check                        shown.Block // its output is that for a bucket
}

func readFarGuide(t *testing.T) farGuide {
	const page = "doc/guides/far-copies.md"
	b, runs := guide(t, page, 4), consoleBlock.FindAllString(document(t, page), -1)
	if len(runs) != 1 {
		t.Fatalf("%s has %d blocks with output, and the test runs 1", page, len(runs))
	}
	return farGuide{b[0], b[1], b[2], b[3], shown.Block(runs[0])}
}

func TestTheGuidesFitTheirTests(t *testing.T) {
	readSiteGuide(t)
	readDriveGuide(t)
	readFarGuide(t)
}

// bareMachines boots four: three for the colony, and one for the page's own use.
func bareMachines(t *testing.T) *fleet {
	t.Helper()
	if os.Getenv("HONEYANT_SYSTEMD") != "guides" {
		t.Skip("boots systemd in containers: run make suite NAME=guides")
	}
	f := newFleet(t, 4)
	for range 4 {
		f.add(true)
	}
	return f
}

func (c *container) awaitSpareMachine() {
	c.t.Helper()
	c.until(stepLimit, "a colony that can lose any machine", func() bool {
		s := c.status()
		return s.Health == "ok" && s.CanLose > 0
	})
}

// The fourth machine is a visitor's.
func TestGuideToASite(t *testing.T) {
	f, page := bareMachines(t), readSiteGuide(t)
	w := newWorld(f)
	for _, c := range f.machines {
		w.admit(c)
	}
	ownDNS := "honeyant site dns rfc2136 --server " + w.nameServer() + " <" + w.key
	here := strings.NewReplacer(provider, ownDNS, "scp", "scp -F "+f.config)
	f.shell("cd " + t.TempDir() + "; mkdir www; echo honey >www/index.html\n" + here.Replace(page))

	visitor := f.machines[3]
	visitor.mustType("curl -f --cacert /etc/pebble.crt -o /root/root.crt https://" + w.address + ":15000/roots/0")
	visit := func(name string) {
		t.Helper()
		w.await("the page at "+name, func() error {
			got, err := visitor.typed("curl -fsS -m 10 --cacert /root/root.crt https://" + name)
			if err == nil && strings.TrimSpace(got) != "honey" {
				return fmt.Errorf("the page is %q", got)
			}
			return err
		})
	}
	visit(domain)
	visit("www." + domain)
	f.machines[1].awaitSpareMachine()
	f.cutPower(0)
	visit(domain)
	visit("www." + domain)
}

// The fourth machine is Anna's laptop.
func TestGuideToTheDrive(t *testing.T) {
	f, page := bareMachines(t), readDriveGuide(t)
	w := newWorld(f)
	for _, c := range f.machines {
		w.admit(c)
	}
	ownDNS := "honeyant site dns rfc2136 --server " + w.nameServer() + " <" + w.key
	anna := mustFind(t, `password of anna is\s+(\S+)`, f.shell(strings.ReplaceAll(page.setUp, provider, ownDNS)))
	invitation := mustFind(t, `(https://\S+/invitation/\S+)`, f.shell(page.people))

	const session = "cd; export SSL_CERT_FILE=$HOME/root.crt CURL_CA_BUNDLE=$HOME/root.crt RESTIC_PASSWORD=secret\n"
	laptop := f.machines[3]
	laptop.mustType(session + "curl -f --cacert /etc/pebble.crt -o root.crt https://" + w.address + ":15000/roots/0\n" +
		"mkdir Pictures; head -c 3000000 /dev/urandom >Pictures/bee.jpg")
	answers := func(login, path, want string) {
		t.Helper()
		w.await(fmt.Sprint(want, " for ", path), func() error {
			got, _ := laptop.typed(session + "curl -s -m 10 -o /dev/null -w '%{http_code}' -u " + login + " https://" + driveName + path)
			if got != want {
				return fmt.Errorf("the answer is %s", got)
			}
			return nil
		})
	}
	answers("anna:"+anna, "/anna/", "200")
	laptop.mustType(session + strings.ReplaceAll(page.clients, "PASSWORD", anna))
	answers("anna:"+anna, "/.dashboard/", "200")
	const otto = "chosen-by-otto"
	laptop.mustType(session + "curl -fsS -d password=" + otto + " " + invitation)
	answers("otto:"+otto, "/family/", "200")
	answers("otto:"+otto, "/anna/Pictures/bee.jpg", "404")

	f.machines[1].awaitSpareMachine()
	f.cutPower(0)
	answers("anna:"+anna, "/anna/Pictures/bee.jpg", "200")
	laptop.mustType(session + "rclone check --download Pictures colony:anna/Pictures; restic -r rclone:colony:anna/backup check")
}

const sumOfPhoto = "sha256sum /srv/colony/photo"

// loseTheNearMachines stores a file, checks the far copy, and cuts the power of the first three
// machines. It returns the file's checksum.
func (f *fleet) loseTheNearMachines(checkCopy func() (said string)) string {
	f.t.Helper()
	sum := f.machines[0].mustType("head -c 3000000 /dev/urandom >/srv/colony/photo; sync /srv/colony/photo; " + sumOfPhoto)
	if said := checkCopy(); !strings.Contains(said, "is covered (100%)") {
		f.t.Error("the status does not say that all is covered")
	}
	for i := range 3 {
		f.cutPower(i)
	}
	return sum
}

func (c *container) hasThePhoto(sum string) {
	c.t.Helper()
	c.until(stepLimit, "the photo, and a colony that takes writes", func() bool {
		got, err := c.typed(sumOfPhoto + "; echo new >/srv/colony/new; sync /srv/colony/new")
		return err == nil && got == sum
	})
}

func TestGuideToAFarMachine(t *testing.T) {
	f, page := bareMachines(t), readFarGuide(t)
	f.shell(page.up + page.machine)
	sum := f.loseTheNearMachines(func() string { return f.shell(page.check.Script()) })
	f.machines[3].sh(strings.NewReplacer("restore", "restore --yes", "--force", "--force --yes").Replace(page.restore))
	f.machines[3].hasThePhoto(sum)
}

// The restore is that of the page on disasters, on the fourth machine.
func TestGuideToAFarBucket(t *testing.T) {
	f, page := bareMachines(t), readFarGuide(t)
	// Nobody is there to answer a prompt.
	keys := fmt.Sprintf("AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s ", buckettest.Credentials.AccessKey, buckettest.Credentials.SecretKey)
	here := strings.NewReplacer("archive", buckettest.Name, "s3.example.com", f.person.Colony.Serve(buckettest.New()),
		"honeyant store add", "ssh "+host(0)+" "+keys+"honeyant store add", "honeyant backup restore", keys+"honeyant backup restore --yes --capacity 1GiB",
		"make build\n", "", "scp", "scp -F "+f.config, "bin/honeyant", `"$(command -v honeyant)"`, "10.0.0.1", host(3))
	f.shell(page.up + here.Replace(page.bucket))
	sum := f.loseTheNearMachines(func() (said string) {
		for _, r := range shownRuns(strings.ReplaceAll(string(page.check), "archive", buckettest.Name)) {
			said = f.shell(r.command)
			r.compare(t, toPage.Replace(said))
		}
		return said
	})
	f.shell(here.Replace(recipe(t, "new machine")[0]))
	f.machines[3].mustType("cd\n" + here.Replace(recipe(t, "restore")[0]))
	f.machines[3].hasThePhoto(sum)
}

// The fourth machine takes the place of the third.
func TestGuideToReplacingAMachine(t *testing.T) {
	f := bareMachines(t)
	f.shell("honeyant up --capacity 2GiB root@" + strings.Join(f.hosts[:3], " root@"))
	sum := f.machines[2].mustType("head -c 3000000 /dev/urandom >/srv/colony/photo; sync /srv/colony/photo; " + sumOfPhoto)
	f.machines[0].awaitSpareMachine()
	f.cutPower(2)
	f.machines[0].until(stepLimit, "the death to be noticed", func() bool {
		out, _ := f.machines[0].try("honeyant", "node", "ls")
		return strings.Contains(out, " down ")
	})
	f.typeRuns(t, t.TempDir(), document(t, "doc/guides/failures.md"))
	f.machines[3].hasThePhoto(sum)
	f.machines[3].awaitSpareMachine()
}
