package web

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/webdav"
)

// pastUser visits a drive with folders. anna has her home and team, and reads the handbook. boss
// has everything, and strangers write in public.
type pastUser struct {
	*site
	name  string
	users *users.File
}

func newPastUser(t *testing.T, top string) pastUser {
	file := t.TempDir() + "/users"
	lines := "everybody writes:$/home/{user}\neverybody writes:$/team\neverybody reads:$/handbook\nanonymous writes:$/public\nboss writes:$\n"
	write(file, strings.ReplaceAll(lines, "$", top))
	must(0, os.MkdirAll(top+"/team", 0o755))
	return pastUser{&site{t, top, webdav.New(top)}, "anna", users.Open(file)}
}

func (u pastUser) as(name string) pastUser { return pastUser{u.site, name, u.users} }

func (u pastUser) do(method, target, body string, headers ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, target, strings.NewReader(body))
	r.Header.Set("X-Drive", "1")
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r = r.WithContext(access.WithVisitor(r.Context(), access.Visitor{Name: u.name, Users: u.users}))
	if err := Serve(w, r, u.dir, Visit{User: u.name, Writable: true}); err != nil {
		http.Error(w, err.Error(), err.(*webdav.Failure).Status)
	}
	return w
}

// want makes a request, and looks for a text in "STATUS BODY".
func (u pastUser) want(text, method, target string, headers ...string) *httptest.ResponseRecorder {
	u.Helper()
	w := u.do(method, target, "", headers...)
	if got := fmt.Sprint(w.Code, " ", w.Body); !strings.Contains(got, text) {
		u.Fatalf("%s: %s %s: got %.400s, want %s", u.name, method, target, got, text)
	}
	return w
}

// save uploads a file. All have the same time, as if a program kept it.
func (u pastUser) save(name, content string) {
	u.Helper()
	w := u.do("POST", fmt.Sprintf("/%s?drive=upload&replace&offset=0&time=1000&size=%d", escapeName(name), len(content)), content)
	if w.Code != 200 {
		u.Fatalf("saving %s: %d %s", name, w.Code, w.Body)
	}
}

func versionURL(call, name, id string) string {
	return "/" + escapeName(name) + "?drive=" + call + "&version=" + url.QueryEscape(id)
}

// versions reads all pages, as the page does.
func (u pastUser) versions(name string) (all []versionEntry) {
	u.Helper()
	for before := "0"; before != ""; {
		var page struct {
			Entries []versionEntry
			Next    string
		}
		must(0, json.Unmarshal(u.want(`"partial":false`, "GET", "/"+escapeName(name)+"?drive=versions&before="+before).Body.Bytes(), &page))
		for _, e := range page.Entries {
			if !slices.ContainsFunc(all, func(o versionEntry) bool { return o.State == e.State }) {
				all = append(all, e)
			}
		}
		before = page.Next
	}
	return all
}

// texts returns the ID of each version of a file by its content. The contents must be those of
// want. A replaced file takes a moment to reach the colony's trash.
func (u pastUser) texts(name string, want ...string) map[string]string {
	u.Helper()
	all := u.versions(name)
	for end := time.Now().Add(time.Minute); len(all) < len(want) && time.Now().Before(end); all = u.versions(name) {
		time.Sleep(50 * time.Millisecond)
	}
	ids, got := map[string]string{}, []string{}
	for _, e := range all {
		text := u.want("200", "GET", versionURL("version", name, e.Version)).Body.String()
		ids[text], got = e.Version, append(got, text)
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		u.Fatalf("%s: the versions of %s are %.40q, want %.40q", u.name, name, got, want)
	}
	return ids
}

// oldTree walks an old folder by its lists, and checks that its ZIP file has the same.
func (u pastUser) oldTree(name, id string) map[string]string {
	u.Helper()
	tree, zipped := map[string]string{}, map[string]string{}
	var walk func(below, id string)
	walk = func(below, id string) {
		var list struct{ Entries []versionEntry }
		must(0, json.Unmarshal(u.want("200", "GET", versionURL("version", name+"/"+below, id)).Body.Bytes(), &list))
		for _, e := range list.Entries {
			at := below + cmp.Or(must(url.PathUnescape(e.URL)), e.Name)
			if e.Folder {
				tree[at+"/"] = ""
				walk(at+"/", e.Version)
			} else {
				tree[at] = u.want("200", "GET", versionURL("version", name+"/"+at, e.Version)).Body.String()
			}
		}
	}
	walk("", id)
	data := u.want("200", "GET", versionURL("version", name, id)+"&zip").Body.Bytes()
	for _, f := range must(zip.NewReader(bytes.NewReader(data), int64(len(data)))).File {
		_, at, _ := strings.Cut(f.Name, "/")
		zipped[at] = string(must(io.ReadAll(must(f.Open()))))
	}
	u.sameTree(zipped, tree)
	return tree
}

func (u pastUser) sameTree(got, want map[string]string) {
	u.Helper()
	if !maps.Equal(got, want) {
		u.Errorf("got %.40q, want %.40q", got, want)
	}
}

// presentTree reads a folder from the disk. It is empty if there is none.
func (u pastUser) presentTree(name string) map[string]string {
	tree, top := map[string]string{}, u.path+"/"+name+"/"
	filepath.WalkDir(top, func(at string, d fs.DirEntry, err error) error {
		if below := strings.TrimPrefix(at, top); err == nil && below != "" && d.IsDir() {
			tree[below+"/"] = ""
		} else if err == nil && below != "" {
			tree[below] = string(must(os.ReadFile(at)))
		}
		return nil
	})
	return tree
}

var oldTrip = map[string]string{"a": "first", "deep/": "", "deep/b +&\xff": "second", "empty/": ""}

// makeTrip makes oldTrip, and beside it what no version may show.
func (u pastUser) makeTrip(name string) {
	top := u.path + "/" + name + "/"
	for at, content := range oldTrip {
		if !strings.HasSuffix(at, "/") {
			write(top+at, content)
		}
	}
	write(top+".honeyant/key", "secret")
	write(top+access.TempPrefix+"x", "secret")
	write(u.path+"/home/boss/pay", "secret")
	must(0, errors.Join(os.Mkdir(top+"empty", 0o750), os.Chmod(top+"a", 0o640), syscall.Mkfifo(top+"pipe", 0o600),
		os.Symlink("../../home/boss", top+"way"), os.Symlink(u.path+"/home/boss/pay", top+"link")))
}

// checkTrip reads and restores a version of what makeTrip has made, while a newer one has its name.
func (u pastUser) checkTrip(name, id string) {
	u.Helper()
	u.sameTree(u.oldTree(name, id), oldTrip)
	for _, hidden := range []string{".honeyant/key", access.TempPrefix + "x", "pipe", "way", "way/pay", "link", "../../home/boss/pay"} {
		u.want("404", "GET", versionURL("version", name+"/"+hidden, id))
		u.want("404", "POST", versionURL("revert", name+"/"+hidden, id))
	}
	present := u.presentTree(name)
	u.want(`%20%282%29","skipped":3`, "POST", versionURL("revert", name, id))
	u.sameTree(u.presentTree(name+" (2)"), oldTrip)
	u.sameTree(u.presentTree(name), present)
	if mode := must(os.Stat(u.path + "/" + name + " (2)/a")).Mode(); mode != 0o640 {
		u.Errorf("the copy has the mode %v", mode)
	}
	u.hasNoLeftovers(filepath.Dir(name))
}

func (u pastUser) hasNoLeftovers(dir string) {
	u.Helper()
	if left := must(filepath.Glob(u.path + "/" + dir + "/" + access.TempPrefix + "*")); len(left) > 0 {
		u.Errorf("left behind: %q", left)
	}
}

func TestAFileHasVersionsOnAnOrdinaryDisk(t *testing.T) {
	u := newPastUser(t, t.TempDir())
	const name = "team/page.html"
	u.save(name, "one")
	u.texts(name)
	u.save(name, "two")
	u.save(name, "six")
	one := u.texts(name, "one", "two")["one"]
	header := u.want("206 ne", "GET", versionURL("version", name, one), "Range", "bytes=1-").Header()
	if header.Get("Content-Security-Policy") != "sandbox" {
		t.Errorf("an old page may run scripts: %v", header)
	}
	u.want("403", "POST", versionURL("revert", name, one), "X-Drive", "")
	u.want("404", "GET", versionURL("revert", name, one))
	u.want(`{"path":"team/page.html"}`, "POST", versionURL("revert", name, one))
	u.holds(name, "one")
	u.texts(name, "one", "two", "six")
	u.hasNoLeftovers("team")

	must(0, os.Symlink("page.html", u.path+"/team/link"))
	u.want(`"path":"team/page.html"`, "GET", "/team/link?drive=versions")
	for _, id := range []string{"", "x", "trash:1", "trash:-1", "snapshot:1:..", "snapshot:844424930131969:a", "../" + one, one + "/.."} {
		u.want("404", "GET", versionURL("version", name, id))
	}
	u.want("404", "GET", versionURL("version", "team/other", one))
	u.want("400", "GET", "/team?drive=versions&before=x")

	must(0, errors.Join(os.Remove(u.path+"/"+name), os.Mkdir(u.path+"/"+name, 0o755)))
	u.want("200", "POST", versionURL("revert", name, one))
	u.holds("team/page (2).html", "one")
	u.site.want("200", "LOCK", "/"+name, `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`)
	u.want("423", "POST", versionURL("revert", name, one))
}

func TestAFolderHasVersionsOnAnOrdinaryDisk(t *testing.T) {
	u := newPastUser(t, t.TempDir())
	u.makeTrip("team/trip")
	u.want("200", "POST", "/team/trip?drive=delete")
	u.save("team/trip/a", "newer")
	id := u.versions("team/trip")[0].Version
	u.checkTrip("team/trip", id)
	u.texts("team/trip/a", "first")
	u.want("200", "POST", versionURL("revert", "team/trip/deep/b +&\xff", id))
	u.holds("team/trip/deep/b +&\xff", "second")
}

// checkRefusals has boss replace files, and others ask for the old ones.
func (u pastUser) checkRefusals(between func()) {
	boss := u.as("boss")
	for name, refusals := range map[string]map[string]string{
		"home/boss/diary": {"anna": "404", "": "403"}, "handbook/rules": {"anna": "403", "": "403"}, "public/notes": {"": "403"},
	} {
		boss.save(name, "old")
		between()
		boss.save(name, "new")
		id := boss.texts(name, "old")["old"]
		for who, status := range refusals {
			u.as(who).want(status, "GET", "/"+name+"?drive=versions")
			u.as(who).want(status, "GET", versionURL("version", name, id))
			u.as(who).want(status, "POST", versionURL("revert", name, id))
		}
		u.want("404", "GET", versionURL("version", "team/"+filepath.Base(name), id))
		boss.holds(name, "new")
	}
	for _, way := range []string{"/", "/home"} {
		u.want("403", "GET", way+"?drive=versions")
	}
}

func TestOnlyWritersWithALoginSeeVersions(t *testing.T) {
	newPastUser(t, t.TempDir()).checkRefusals(func() {})
}

// crashVariable has the step, the drive and the request of a process that dies in a restore.
const crashVariable = "HONEYANT_TEST_RESTORE"

// restorer returns a command that restores, and dies at a step unless that is negative.
func (u pastUser) restorer(program, temp string, step int, target string) *exec.Cmd {
	child := exec.Command(program, "-test.run=^TestARestoreSurvivesACrash$")
	child.Env = append(os.Environ(), "TMPDIR="+temp, fmt.Sprintf("%s=%d\n%s\n%s", crashVariable, step, u.path, target))
	return child
}

// crashRestore kills a process at a step of a restore, and reports whether there is such a step.
func (u pastUser) crashRestore(step int, target string) bool {
	u.Helper()
	child := u.restorer(os.Args[0], u.TempDir(), step, target)
	out, err := child.CombinedOutput()
	if err != nil && child.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		u.Fatalf("%v: %s", err, out)
	}
	return err != nil
}

// atRestoreStep calls do at a step of the next restore.
func atRestoreStep(t *testing.T, step int, do func()) {
	t.Cleanup(func() { beforeRestoreStep = func() {} })
	beforeRestoreStep = func() {
		step--
		if step == -1 {
			do()
		}
	}
}

// checkCrashes ends restores at each of their steps. retire makes the present state a version.
func (u pastUser) checkCrashes(dir string, retire func(name string), crash func(step int, target string) bool) {
	u.Helper()
	for step, crashed := 0, true; crashed; step++ {
		name := fmt.Sprintf("%s/file%d", dir, step)
		u.save(name, "old")
		retire(name)
		u.save(name, "present")
		crashed = crash(step, versionURL("revert", name, u.texts(name, "old")["old"]))
		now := string(must(os.ReadFile(u.path + "/" + name)))
		beside, _ := os.ReadFile(u.path + "/" + name + " (2)")
		switch {
		case now == "old" && string(beside) != "present":
			u.texts(name, "old", "present")
		case now != "old" && (now != "present" || !crashed), !crashed && step < 4:
			u.Errorf("after step %d the file has %q", step, now)
		}
	}
	trip := dir + "/trips/trip"
	for at, content := range map[string]string{"a": "first", "deep/b": "second"} {
		u.save(trip+"/"+at, content)
	}
	want := u.presentTree(trip)
	retire(trip)
	u.save(trip+"/a", "present")
	present, target := u.presentTree(trip), versionURL("revert", trip, u.versions(trip)[0].Version)
	for step, crashed := 0, true; crashed; step++ {
		crashed = crash(step, target)
		u.sameTree(u.presentTree(trip), present)
		if _, err := os.Stat(u.path + "/" + trip + " (2)"); err == nil || !crashed {
			u.sameTree(u.presentTree(trip+" (2)"), want)
		}
		must(0, os.RemoveAll(u.path+"/"+trip+" (2)"))
	}
	u.hasNoLeftovers(dir + "/trips")
}

func TestARestoreSurvivesACrash(t *testing.T) {
	if order := strings.Split(os.Getenv(crashVariable), "\n"); len(order) == 3 {
		atRestoreStep(t, must(strconv.Atoi(order[0])), func() { syscall.Kill(os.Getpid(), syscall.SIGKILL) })
		u := newPastUser(t, order[1])
		// A colony frees a dead process's lock a moment after its death.
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			w := u.do("POST", order[2], "")
			if w.Code == http.StatusOK {
				u.want(`"partial":false`, "GET", "/team?drive=versions")
				return
			}
			if w.Code != http.StatusLocked {
				t.Fatal(w.Code, w.Body)
			}
		}
		t.Fatal("the folder stays locked")
	}
	u := newPastUser(t, t.TempDir())
	u.checkCrashes("team", func(name string) { u.want("200", "POST", "/"+name+"?drive=delete") }, u.crashRestore)
}

func TestARestoreYieldsToOthers(t *testing.T) {
	u := newPastUser(t, t.TempDir())
	u.save("team/d/f", "old")
	u.want("200", "POST", "/team/d?drive=delete")
	u.save("team/d/f", "present")
	id := u.versions("team/d")[0].Version
	atRestoreStep(t, 1, func() {
		write(u.path+"/team/d/new", "saved meanwhile")
		must(0, os.Rename(u.path+"/team/d/new", u.path+"/team/d/f"))
	})
	u.want("503", "POST", versionURL("revert", "team/d/f", id))
	u.holds("team/d/f", "saved meanwhile")
	atRestoreStep(t, 1, func() { u.want("423", "POST", versionURL("revert", "team/d", id)) })
	u.want("200", "POST", versionURL("revert", "team/d", id))
	u.holds("team/d (2)/f", "old")
}
