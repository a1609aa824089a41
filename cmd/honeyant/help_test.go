//go:build linux && !desk

package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/manual"
)

// Who looks for words finds the page, whichever of the two programs it belongs to.
func TestHelpFindsWords(t *testing.T) {
	for words, want := range map[string]string{
		"GW1203": "log code GW1203", "search 固まる": "deadlines ", "固まる": "deadlines ", "keep": "keepalive ", "content-type": "content-type that", "search content-type": "content-type that",
		"no space left on device": "full ", "ディスクフル": "full ", "Input/output error": "errors#eio", "transport endpoint": "errors#enotconn", "machine died": "dead ", "how do I add a machine": "adding ", "遅い": "slow ",
		"ENOSPC": "full ", "ENOENT": "errors#ordinary", "SIGBUS": "errors#eio", "Disk quota exceeded": "errors#edquot", "Read-only file system": "errors#erofs", "Bus error": "errors#eio",
		"ransomware": "After a break-in", "hacked": "ransomware ",
		"fencing": "owners ", "split brain": "owners ", "one writer": "owners ",
		"rsync": "copying ", "honeypot": "copies ", "蜜壺": "copies ", "benchmark": "benchmarks ", "measure": "measuring ", "token expired": "joining ", "ntfy": "notices ", "full": "No space left",
		"failures#conflicts": "Conflicts", "doc/guides/disaster.md": "After losing every machine", "node drain": "Copies the machine's data", "bench": "Measures in groups", "スマホ": "notices ", "lightsail": "renting ", "課金": "renting ",
		"deleted a file": "deleted ", "undelete": "deleted ", "overwritten": "deleted ", "消した": "deleted ",
		"tailscale": "wireguard ", "wireguard": "inside WireGuard", "vpn tunnel": "wireguard ", "mixed clouds": "clouds ", "cloud-init": "first boot", "user-data": "cloud-init ",
		"dockerfile": "Deploying a Dockerfile", "docker": "Docker, Compose and Swarm", "compose": "docker ", "swarm": "docker ", "inotify": "Watching files",
		"databases": "Databases", "database": "databases ", "postgres": "databases ", "mariadb": "databases ", "mysql": "databases ", "redis": "databases ", "sqlite": "databases ",
		"kubernetes": "Kubernetes", "k8s": "kubernetes ", "csi": "kubernetes ", "ReadWriteMany": "kubernetes ",
		"minio": "Coming from MinIO", "gluster": "moving ", "glusterfs": "moving ", "migrate from nfs": "moving ", "witness": "Two stores and a witness", "laptop": "Laptops", "waits for its key": "encryption ",
		"io_uring": "upgrading#what-can-go-wrong",
	} {
		out, code := output(t, append([]string{"help"}, strings.Fields(words)...)...)
		first, _, _ := strings.Cut(out, "\n")
		if code != command.Done || !strings.Contains(strings.ToLower(first), strings.ToLower(want)) {
			t.Errorf("help %s: exit code %d, %q; want %q", words, code, first, want)
		}
	}
	if out, code := output(t, "help", "zxqv"); code != command.Failed || out != "" {
		t.Errorf("exit code %d, %q", code, out)
	}
}

// wholeManual has all that the help searches.
var wholeManual = sync.OnceValues(func() (manual.Manual, error) {
	listed, err := colonyPages(newRoot())
	also, alsoErr := gatewayPages()
	return append(listed, also...), errors.Join(err, alsoErr)
})

// explained checks that the first page that the help offers for query is one of the colony's, and
// that its title or the line shown from it has the text.
func explained(t *testing.T, query, text string) {
	t.Helper()
	all, err := wholeManual()
	if err != nil {
		t.Fatal(err)
	}
	hits := all.Search(query)
	if len(hits) == 0 {
		t.Errorf("help %q finds nothing", query)
		return
	}
	first := hits[0]
	others, _ := gatewayPages() // wholeManual has read them
	if _, ofGateway := others.Find(first.Page.Name); ofGateway || !strings.Contains(strings.ToLower(first.Page.Title+"\n"+first.Line), strings.ToLower(text)) {
		t.Errorf("help %q offers %s: %q", query, first.Page.Name, first.Line)
	}
}

func TestHelpPrintsHitsAsJSON(t *testing.T) {
	out, _ := output(t, "help", "--json", "bus", "error")
	var hits []manual.Hit
	if err := json.Unmarshal([]byte(out), &hits); err != nil || len(hits) == 0 || !strings.Contains(hits[0].Line, "SIGBUS") || strings.Contains(hits[0].Page.Text, "](") {
		t.Errorf("%v: %s", err, out)
	}
}

// matches returns the first group of each match in the file.
func matches(t *testing.T, path, pattern string) (found []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		found = append(found, m[1])
	}
	return found
}

func TestHelpFindsEachErrnoOfTheMounts(t *testing.T) {
	texts := map[string]string{"EOPNOTSUPP": unix.EOPNOTSUPP.Error()} // ErrnoName says ENOTSUP
	for e := unix.EPERM; e <= unix.EHWPOISON; e++ {
		texts[unix.ErrnoName(e)] = e.Error()
	}
	// The pattern is valid.
	paths, _ := filepath.Glob("../../filesystem/fuse/*.go")
	names := map[string]bool{}
	for _, path := range paths {
		// Only the daemon's own calls get the answers of an echo.
		if strings.HasSuffix(path, "_test.go") || strings.HasPrefix(filepath.Base(path), "echo") {
			continue
		}
		for _, name := range matches(t, path, `(?:gofuse\.|Status\(\w+\.|: +syscall\.)(E[A-Z0-9]+)\b`) {
			names[name] = true
		}
	}
	if len(names) < 25 {
		t.Fatalf("found only %v in the source", names)
	}
	for name := range names {
		explained(t, name, name)
		explained(t, texts[name], texts[name])
		explained(t, "cp: cannot create regular file '/srv/colony/docker/backup.db': "+texts[name], texts[name])
	}
}

func TestHelpFindsWhatThePageOfErrorsNames(t *testing.T) {
	for _, pattern := range []string{`(?m)^## (E\w+):`, `(?m)^## E\w+: (.*)`, `(?m)^### (.*)`, `"(.+?)"`, "`((?:E|SIG)[A-Z]+)`"} {
		found := matches(t, "../../doc/reference/errors.md", pattern)
		if len(found) == 0 {
			t.Errorf("nothing matches %s", pattern)
		}
		for _, text := range found {
			explained(t, text, text)
		}
	}
	explained(t, "sqlite3.DatabaseError: database disk image is malformed", "malformed")
}

func TestHelpSaysToReopenAfterALostLock(t *testing.T) {
	out, _ := output(t, "help", "errors")
	if !strings.Contains(strings.Join(strings.Fields(out), " "), "lost a lock must close its files and open them again") {
		t.Error(out)
	}
}

// releasedTopics are the names that `honeyant help` has shown a page for.
const releasedTopics = `addresses begin buckets cloud-init clouds copies copying databases dead deleted docker encryption errors
	failover far full inotify install joining kubernetes laptop leaving measuring mounts moving nat nfs notices owners quotas
	ransomware renting safety slow smb upgrading wireguard`

// helpPage returns the page that `honeyant help NAME` prints.
func helpPage(t *testing.T, name string) (p manual.Page) {
	t.Helper()
	out, _ := output(t, "help", "--json", name)
	if err := json.Unmarshal([]byte(out), &p); err != nil || p.Text == "" {
		t.Errorf("honeyant help %s shows no page", name)
	}
	return p
}

func TestReleasedTopicsShowTheirPages(t *testing.T) {
	for name := range strings.FieldsSeq(releasedTopics) {
		if p := helpPage(t, name); p.Name != name || len(p.Text) < 100 || !strings.Contains(p.Text, "日本語") {
			t.Errorf("help %s shows %+v", name, p)
		}
	}
	others, err := gatewayPages()
	if err != nil {
		t.Fatal(err)
	}
	all, err := wholeManual()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range others {
		if found, _ := all.Find(p.Name); found.Text != p.Text {
			t.Errorf("the gateway's page %s is hidden by %s", p.Name, found.Title)
		}
	}
}

// A page that shares its name with a command or a page of the gateway is offered after that.
func TestHelpOffersThePageOfTheSameName(t *testing.T) {
	for subject, page := range map[string]string{"trash": "guides/trash", "upgrade": "upgrading", "s3": "access/s3"} {
		if out, _ := output(t, "help", subject); !strings.HasSuffix(out, "honeyant help "+page+"\n") {
			t.Errorf("help %s:\n%s", subject, out)
		}
	}
}

var leftMarkup = regexp.MustCompile("\\]\\(|```|<!--|\\|---")

func TestTheProgramHasTheWholeManual(t *testing.T) {
	root := newRoot()
	listed, err := colonyPages(root)
	if err != nil {
		t.Fatal(err)
	}
	paths, _ := filepath.Glob("../../doc/*/*.md") // the pattern is valid
	for _, path := range paths {
		path = strings.TrimPrefix(path, "../../")
		forUsers := slices.Contains([]string{"guides", "access", "tools", "reference"}, filepath.Base(filepath.Dir(path)))
		if _, has := listed.Find(path); has != (forUsers && !strings.HasSuffix(path, "commands.md")) {
			t.Errorf("%s is built in: %v; see the patterns in doc/doc.go", path, has)
		}
	}
	for _, group := range listed.Contents() {
		for _, p := range group.Pages {
			if found, _ := listed.Find(p.Name); found.Text != p.Text {
				t.Errorf("two pages are called %s", p.Name)
			}
			if c, rest, err := root.Find([]string{p.Name}); err == nil && len(rest) == 0 {
				t.Errorf("%s is hidden by the command %s", p.Name, c.CommandPath())
			}
			if left := leftMarkup.FindString(p.ForTerminal(80).Text); left != "" {
				t.Errorf("help %s prints the markup %s", p.Name, left)
			}
		}
	}
}

var (
	namedPage = regexp.MustCompile(`honeyant help ([a-z][a-z0-9/#-]*[a-z0-9])`)
	namedFile = regexp.MustCompile(`\bdoc/[\w/-]+\.md`)
)

// Users have the program, and no checkout.
func TestMessagesNamePagesThatTheProgramHas(t *testing.T) {
	root := newRoot()
	listed, err := colonyPages(root)
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	err = filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() || path == "../.." {
			return err
		}
		if name := d.Name(); name[0] == '.' || name == "bin" || strings.HasPrefix(name, "test") {
			return filepath.SkipDir
		}
		for at, text := range textsOf(t, strings.TrimPrefix(path, "../../")) {
			if file := namedFile.FindString(text); file != "" {
				t.Errorf("%s names %s: write honeyant help PAGE", at, file)
			}
			for _, m := range namedPage.FindAllStringSubmatch(text, -1) {
				checked++
				_, isPage := listed.Find(m[1])
				if c, _, _ := root.Find(m[1:]); !isPage && c == root {
					t.Errorf("%s: %s is no page", at, m[0])
				}
			}
		}
		return nil
	})
	if err != nil || checked < 20 {
		t.Errorf("checked %d messages: %v", checked, err)
	}
}

func TestTheHelpOfUmountNamesBindMounts(t *testing.T) {
	if out, _ := output(t, "help", "umount"); !strings.Contains(strings.Join(strings.Fields(out), " "), "bind mounts") {
		t.Error(out)
	}
}
