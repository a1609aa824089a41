package systemd_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/cloud/cloudtest"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// row is one of the table "Common tasks" in the manual's index.
type row struct {
	task  string
	spans []string // the code in its second column
	check func(*tasks)
}

// document returns a file of the repository.
func document(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	check(t, err)
	return string(text)
}

// taskRows returns the rows of both tables. That on files comes first: it changes the colony's
// machines, which would move the services of the other.
func taskRows(t *testing.T) []row {
	return slices.Concat(tableRows(t, "Files and machines"), tableRows(t, "Applications, sites and services"))
}

func tableRows(t *testing.T, heading string) (rows []row) {
	_, section, _ := strings.Cut(document(t, "doc/README.md"), "\n### "+heading+"\n")
	_, table, _ := strings.Cut(section, "---|\n")
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if cells[0] != "" {
			break
		}
		r := row{task: strings.TrimSpace(cells[1])}
		r.check = taskChecks[r.task]
		for _, span := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cells[2], -1) {
			r.spans = append(r.spans, span[1])
		}
		rows = append(rows, r)
	}
	return rows
}

// It needs no container, so a row cannot be added or reworded without its check.
func TestEveryCommonTaskHasACheck(t *testing.T) {
	rows := taskRows(t)
	for _, r := range rows {
		if r.check == nil {
			t.Errorf("the index's row %q has no check: add one to taskChecks", r.task)
		}
	}
	if len(rows) != len(taskChecks) {
		t.Errorf("the index has %d rows, and there are %d checks", len(rows), len(taskChecks))
	}
}

// oneMachineRows returns the commands for one machine, which only their own pages teach.
func oneMachineRows(t *testing.T) []row {
	quote := func(page string, lines ...string) []string {
		for _, line := range lines {
			if !strings.Contains(document(t, page), "\n"+line+"\n") {
				t.Errorf("%s does not have the line %q", page, line)
			}
		}
		return lines
	}
	const gateway = "doc/access/gateway.md"
	return []row{
		{"run a program without a stored definition", quote("doc/reference/run-one.md", "mkdir -p /srv/colony/app",
			"honeyant run --one /srv/colony/app -- "+appCommand), (*tasks).failOver},
		{"serve a site on one machine", quote(gateway, "honeyant gateway add --site example.org --root /srv/colony/www"), (*tasks).site},
		{"serve S3 and SFTP on one machine", quote(gateway,
			"honeyant gateway add --site "+machinesS3+" --s3 /srv/colony/files --sftp /srv/colony/files --user anna"), (*tasks).s3AndSFTP},
	}
}

func TestTheTasksOfOneMachineQuoteTheirPages(t *testing.T) { oneMachineRows(t) }

// These rows would end the colony of the other rows, so they quote the pages that explain them.
func TestTheTasksAfterAFailureQuoteTheirPages(t *testing.T) {
	_, section, _ := strings.Cut(document(t, "doc/README.md"), "\n### After a failure\n")
	section, _, _ = strings.Cut(section, "\n## ")
	commands := regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(section, -1)
	pages := []string{"doc/guides/failures.md", "doc/guides/break-in.md", "doc/guides/disaster.md"}
	if len(commands) != len(pages) {
		t.Fatalf("the index has %q after a failure, for the pages %q", commands, pages)
	}
	for i, path := range pages {
		if !strings.Contains(document(t, path), commands[i][1]) {
			t.Errorf("%s does not have the index's %q", path, commands[i][1])
		}
	}
}

// TestCommonTasks: after the README's one `up`, every row of the index's table works as written.
func TestCommonTasks(t *testing.T) {
	needContainers(t)
	f := newFleet(t, 5)
	for range 5 {
		f.addForHosting()
	}
	f.upAsInTheReadme()
	f.commonTasks()
}

// TestCommonTasksBehindNAT is the same with the second and third machine behind routers.
func TestCommonTasksBehindNAT(t *testing.T) {
	needContainers(t)
	f := newFleetWithNAT(t, 5, 2)
	places := f.places
	f.places = nil
	for i, n := range []int{1, 4, 5, 2, 3} { // the routers are the last two
		f.places = append(f.places, places[n-1])
		f.addForHosting()
		f.hosts[i] = fmt.Sprint(subnet, ".", n)
	}
	f.upAsInTheReadme()
	if nodes := f.machines[0].status().Nodes; nodes[1].Address != "nat" || nodes[2].Address != "nat" {
		t.Fatalf("%+v", nodes)
	}
	f.commonTasks()
}

// addForHosting boots a machine whose root may add the route that a service's port needs.
func (f *fleet) addForHosting() {
	f.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN").do("systemctl", "start", "ssh")
}

// addresses puts the machines in the place of the manual's.
func (f *fleet) addresses(line string) string {
	return regexp.MustCompile(`10\.0\.0\.\d`).ReplaceAllStringFunc(line, func(address string) string {
		if n := int(address[len(address)-1] - '0'); n > 0 {
			return f.hosts[n-1]
		}
		return subnet + ".0"
	})
}

func (f *fleet) upAsInTheReadme() {
	f.t.Helper()
	program, err := filepath.Abs("../../bin/honeyant")
	check(f.t, err)
	line := regexp.MustCompile(`(?m)^bin/honeyant (up .*)`).FindStringSubmatch(document(f.t, "README.md"))
	if line == nil {
		f.t.Fatal("the README has no line with up")
	}
	// The disks of these machines are this one's memory.
	f.must(program, append(strings.Fields(f.addresses(line[1])), "--capacity", "1GiB")...)
}

// tasks is a user who goes through the table.
type tasks struct {
	*fleet
	program string
	c       *container // where the commands run
	left    []string   // the spans of the row that no command has used yet
	env     []string   // of the row's commands
	again   []func()   // the checks that must also hold after a reboot

	// What stands for the Internet, all at one URL.
	outside         string
	archive, photos *buckettest.Server
	provider        *cloudtest.Server
	phone           chan string // the paths of the messages for ntfy
}

// commonTasks runs the table in its order. The first three machines are a new colony, and two more
// are bare. The person and the bare machines must reach the first one.
func (f *fleet) commonTasks() {
	whole := f.t
	program, err := filepath.Abs("../../bin/honeyant")
	check(whole, err)
	u := &tasks{fleet: f, program: program, c: f.machines[0], archive: buckettest.New(), photos: buckettest.New(), provider: cloudtest.Lightsail(whole), phone: make(chan string, 1)}
	u.outside = f.person.Colony.Serve(http.HandlerFunc(u.playOutside))
	become := func(t *testing.T) {
		f.t = t
		for _, c := range f.machines {
			c.t = t
		}
	}
	defer become(whole)
	for _, r := range slices.Concat(taskRows(whole), oneMachineRows(whole)) {
		whole.Run(r.task, func(t *testing.T) {
			become(t)
			u.left, u.env = r.spans, nil
			if r.check == nil {
				t.Fatal("it has no check")
			}
			r.check(u)
			if len(u.left) > 0 {
				t.Errorf("the check has not run %q", u.left)
			}
		})
	}
	whole.Run("after a reboot", func(t *testing.T) {
		become(t)
		u.c.reboot()
		for _, holds := range u.again {
			holds()
		}
	})
}

func (u *tasks) playOutside(w http.ResponseWriter, r *http.Request) {
	name, _, _ := strings.Cut(r.URL.Path[1:], "/")
	switch store := map[string]*buckettest.Server{"archive": u.archive, "photos": u.photos}[name]; {
	case store != nil:
		r.URL.Path = strings.Replace(r.URL.Path, name, buckettest.Name, 1)
		store.ServeHTTP(w, r)
	case r.Header.Get("X-Amz-Target") != "":
		u.provider.Config.Handler.ServeHTTP(w, r)
	default:
		select {
		case u.phone <- r.URL.Path:
		default:
		}
	}
}

// next returns the row's next span.
func (u *tasks) next() string {
	u.t.Helper()
	if len(u.left) == 0 {
		u.t.Fatal("the row has fewer commands than its check")
	}
	line := u.addresses(u.left[0])
	u.left = u.left[1:]
	return line
}

// sh runs a line on the machine, with none of this process's accounts and proxies.
func (u *tasks) sh(line string) string {
	u.t.Helper()
	env := append([]string{"env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/run", "AWS_EC2_METADATA_DISABLED=true"}, u.env...)
	return u.c.do(append(env, "sh", "-ec", line)...)
}

// run runs the row's next command, with flags that this place makes necessary.
func (u *tasks) run(flags ...string) string {
	u.t.Helper()
	line := strings.Join(append([]string{u.next()}, flags...), " ")
	out := u.sh(line)
	u.t.Logf("%s\n%s", line, out)
	return out
}

// client runs a program on the person's machine.
func (u *tasks) client(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(u.t.Context(), time.Minute)
	defer cancel()
	out, err := u.person.Command(ctx, program, args...).CombinedOutput()
	return string(out), err
}

// gets waits until a program on the person's machine prints want.
func (u *tasks) gets(want, program string, args ...string) {
	u.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		out, err := u.client(program, args...)
		if err == nil && strings.Contains(out, want) {
			return
		}
		if time.Now().After(end) {
			u.t.Fatalf("%s %q: %v: %q, want %q\n%s", program, args, err, out, want, u.c.journal())
		}
	}
}

// lasts checks something now and after the reboot.
func (u *tasks) lasts(holds func()) {
	holds()
	u.again = append(u.again, holds)
}

// find returns the first group of a pattern that text must have.
func (u *tasks) find(text, pattern string) string {
	u.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		u.t.Fatalf("there is no %q in:\n%s", pattern, text)
	}
	return found[min(1, len(found)-1)]
}
