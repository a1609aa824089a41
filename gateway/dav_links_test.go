package gateway_test

import (
	"archive/zip"
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

// sharer makes a house's drive the colony's, and makes links there.
type sharer struct {
	*testing.T
	*house
	store  links.Store
	cutOff atomic.Bool
}

func newSharer(t *testing.T, h *house) *sharer {
	s := &sharer{T: t, house: h, store: links.Store{Registry: registrytest.New()}}
	for _, name := range []string{anna, boss} {
		check(t, accounts.Store(s.store).Add(t.Context(), name, "", "/"))
	}
	access.RegisterColony(h.users, registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if s.cutOff.Load() {
			return honeyant.E("", honeyant.Unavailable, "", nil)
		}
		return s.store.Registry.Call(ctx, method, params, result)
	}}, path.Dir(h.top))
	t.Cleanup(func() { access.UnregisterColony(h.users) })
	return s
}

func (s *sharer) at(name string) string { return path.Join(s.top, name) }

func (s *sharer) add(name string, r links.Request) links.Link {
	s.Helper()
	f, err := os.Open(s.at(name))
	check(s, err)
	s.Cleanup(func() { f.Close() }) // so that an ordinary disk does not reuse its number
	r.Site, r.Drive, r.Mount, r.File, r.Operator = "http://"+s.drive, "/"+path.Base(s.top), path.Dir(s.top), f, r.User == ""
	l, err := s.store.Add(s.Context(), r)
	check(s, err)
	return l
}

func folderURL(l links.Link) string { return l.Site + links.Prefix + l.Token + "/" }

// want looks for a text in "STATUS BODY".
func (s *sharer) want(text, method, url, body string, headers ...string) http.Header {
	s.Helper()
	status, answer, h := client(s.T, method, url, body, headers...)
	wantStatus, wantText, _ := strings.Cut(text, " ")
	if fmt.Sprint(status) != wantStatus || !strings.Contains(answer, wantText) {
		s.Errorf("%s %s: %d %.300s; want %s", method, url, status, answer, text)
	}
	return h
}

// unzipped returns the contents of a ZIP file by name.
func (s *sharer) unzipped(url string) map[string]string {
	s.Helper()
	_, packed, _ := client(s.T, "GET", url, "")
	archive, err := zip.NewReader(strings.NewReader(packed), int64(len(packed)))
	check(s, err)
	files := map[string]string{}
	for _, f := range archive.File {
		r, err := f.Open()
		check(s, err)
		content, err := io.ReadAll(r)
		check(s, err)
		files[f.Name] = string(content)
	}
	return files
}

func TestALinkToAFile(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	l := s.add("team/plan", links.Request{User: anna})
	h := s.want("200 content of team/plan", "GET", l.URL(), "")
	if h.Get("Referrer-Policy") != "no-referrer" || !strings.Contains(h.Get("Cache-Control"), "private") {
		t.Error(h)
	}
	s.want("206 team", "GET", l.URL(), "", "Range", "bytes=11-14")
	s.want("304", "GET", l.URL(), "", "If-None-Match", h.Get("ETag"))
	s.want(`200 "kind":"file","name":"plan","size":20`, "GET", folderURL(l)+"?drive=link", "")
	s.want("200 <script>", "GET", strings.TrimSuffix(folderURL(l), "/"), "", "Accept", "text/html")
	h = s.want("200 content of team/plan", "GET", folderURL(l)+"?download", "", "Accept", "text/html")
	if h.Get("Content-Disposition") != "attachment; filename=plan" {
		t.Error(h)
	}
	check(t, os.WriteFile(s.at("team/Café 1.txt"), nil, 0o644))
	h = s.want("200", "GET", s.add("team/Café 1.txt", links.Request{User: anna}).URL(), "")
	if h.Get("Content-Disposition") != `inline; filename*=utf-8''Caf%C3%A9%201.txt; filename="Café 1.txt"` {
		t.Error(h)
	}
	for _, other := range []string{"to-plan", "../plan", "plan/", "%2e%2e/%2e%2e/%2e%2e/team/plan", "plan/../to-rules"} {
		s.want("404", "GET", folderURL(l)+other, "")
	}
	for _, method := range []string{"PUT", "DELETE", "MOVE", "COPY", "PROPFIND", "PROPPATCH", "LOCK", "MKCOL", "POST"} {
		s.want("405", method, l.URL()+"?drive=delete", "new", "X-Drive", "1", "Destination", "/team/copy", "Authorization", "Basic YW5uYTpzZWNyZXQ=")
	}
	s.want("200 content of team/plan", "GET", l.URL(), "")
}

// Through each link, every object of the house is asked for by its name, in lists, and in the ZIP
// file. The site exposes all that it can, which links must not.
func TestALinkShowsOnlyItsFolderAndWhatItsMakerReads(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, "expose snapshots symlinks"))
	check(t, syscall.Mkfifo(s.at("team/pipe"), 0o644))
	s.make(t, "team/up", "..", "")
	team := []string{"team/plan", "team/to-plan", "team/project/.snapshots/own"}
	annas := slices.Concat(team, []string{"public/notice", "public/to-anna", "handbook/rules", "home/anna/diary", "team/to-rules"})
	for _, c := range []struct {
		maker, folder string
		shown         []string
	}{
		{anna, "team", team},
		{"", "team", team},
		{anna, "home/anna", []string{"home/anna/diary"}},
		{anna, "home", []string{"home/anna/diary"}},
		{anna, "", annas},
		{"", "", slices.Concat(team, []string{"public/notice", "handbook/rules", "team/to-rules"})},
		{"", "home/otto", []string{"home/otto/diary"}},
	} {
		url := folderURL(s.add(c.folder, links.Request{User: c.maker}))
		title := path.Base(s.at(c.folder))
		packed := s.unzipped(url + "?drive=zip")
		for _, o := range objects {
			name, inside := strings.CutPrefix(o.name, strings.TrimPrefix(c.folder+"/", "/"))
			if !inside {
				s.want("404", "GET", url+strings.Repeat("../", strings.Count(c.folder, "/")+1)+o.name, "")
				s.want("404", "GET", url+"up/"+o.name, "")
				continue
			}
			shown := slices.Contains(c.shown, o.name)
			status, text, _ := client(t, "GET", url+name, "")
			_, list, _ := client(t, "GET", url+path.Dir(name)+"/?drive=list", "")
			_, plain, _ := client(t, "GET", url+path.Dir(name)+"/", "")
			_, zipped := packed[title+"/"+name]
			listed := strings.Contains(list, `"`+path.Base(name)+`"`)
			linked := strings.Contains(plain, ">"+path.Base(name)+"<")
			refused := status == http.StatusNotFound && strings.Contains(text, "this link has no such file")
			if refused == shown || strings.HasPrefix(text, "content of") != shown || listed != shown || zipped != shown || o.target == "" && linked != shown {
				t.Errorf("%q shares %q: %s is %d %q, listed %t, linked %t, zipped %t", c.maker, c.folder, o.name, status, text, listed, linked, zipped)
			}
		}
	}
	url := folderURL(s.add("team", links.Request{}))
	s.want("404", "GET", url+"pipe", "")
	s.want("404", "GET", url+"up/?drive=zip", "")
	s.want("400", "GET", url+strings.Repeat("a/", 300), "")
	s.want("200 .snapshots/", "GET", url+"project", "")
	for _, call := range []string{"trash", "versions", "search", "links"} {
		s.want(`200 <a href="./plan">`, "GET", url+"?drive="+call, "") // the drive's calls mean nothing
	}
}

func TestLinksThatHaveEndedLookLikeGuessedOnes(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	ctx, rename := t.Context(), func(from, to string) error { return os.Rename(s.at(from), s.at(to)) }
	answer := func(url string) (all string) {
		for _, accept := range []string{"*/*", "text/html"} {
			status, text, h := client(t, "GET", url, "", "Accept", accept)
			text, _, _ = strings.Cut(text, "ask for a new one") // the request's number follows
			all += fmt.Sprintln(status, h.Get("Content-Type"), h.Get("Cache-Control"), h.Get("WWW-Authenticate"), text)
		}
		return all
	}
	base := "http://" + s.drive + links.Prefix
	guessed := answer(base + strings.Repeat("a", 26) + "/")
	if !strings.HasPrefix(guessed, "404") || answer(base) != guessed || answer(base+"../../public/notice") != guessed {
		t.Fatalf("%.300s", guessed)
	}
	for i, c := range []struct {
		what, name string
		end        func(l links.Link, dir string) error
	}{
		{"revoked", "/f", func(l links.Link, _ string) error { return s.store.Remove(ctx, l.ID()) }},
		{"deleted", "/f", func(_ links.Link, dir string) error { return os.Remove(s.at(dir + "/f")) }},
		{"made again", "/f", func(_ links.Link, dir string) error {
			return errors.Join(os.Remove(s.at(dir+"/f")), os.WriteFile(s.at(dir+"/f"), nil, 0o644))
		}},
		{"a pipe", "/f", func(_ links.Link, dir string) error {
			return errors.Join(os.Remove(s.at(dir+"/f")), syscall.Mkfifo(s.at(dir+"/f"), 0o644))
		}},
		{"a symlink to itself", "/f", func(_ links.Link, dir string) error {
			return errors.Join(rename(dir+"/f", dir+"/g"), os.Symlink("g", s.at(dir+"/f")))
		}},
		{"its folder moved", "/f", func(_ links.Link, dir string) error { return rename(dir, dir+"b") }},
		{"another folder", "", func(_ links.Link, dir string) error {
			return errors.Join(rename(dir, dir+"b"), os.Mkdir(s.at(dir), 0o755))
		}},
		{"a symlink to a folder", "", func(_ links.Link, dir string) error {
			return errors.Join(rename(dir, dir+"b"), os.Symlink("../handbook", s.at(dir)))
		}},
		{"a later user", "", func(links.Link, string) error {
			return errors.Join(accounts.Store(s.store).Remove(ctx, anna), accounts.Store(s.store).Add(ctx, anna, "", "/"))
		}},
		{"a lost folder", "/f", func(links.Link, string) error {
			_, err := users.RemoveFolder(s.users, accounts.Everybody, s.at("team"))
			return err
		}},
	} {
		dir := fmt.Sprint("team/", i)
		s.make(t, dir+"/f", "", "content")
		l := s.add(dir+c.name, links.Request{User: anna})
		s.want("200", "GET", folderURL(l), "")
		check(t, c.end(l, dir))
		if got := answer(folderURL(l)); got != guessed {
			t.Errorf("%s: %.300s", c.what, got)
		}
	}
	if got := answer(folderURL(s.add("public", links.Request{For: 1}))); got != guessed {
		t.Errorf("expired: %.300s", got)
	}
}

func TestOnlyItsOwnDriveServesALinkAndOnlyWithTheColony(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	l := s.add("team/plan", links.Request{User: anna})
	s.want("404", "GET", strings.Replace(l.URL(), s.drive, s.static, 1), "")
	s.cutOff.Store(true)
	s.want("503", "GET", l.URL(), "")
	s.cutOff.Store(false)
	s.want("200", "GET", l.URL(), "")
	check(t, os.Rename(s.users, s.users+".new"))
	s.want("503", "GET", l.URL(), "")
	check(t, os.Rename(s.users+".new", s.users))
	access.RegisterColony(s.users, s.store.Registry, s.top) // the same files, as another directory
	s.want("404", "GET", l.URL(), "")
	access.UnregisterColony(s.users)
	s.want("404", "GET", l.URL(), "")
}

func TestALinksPassword(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	l, other := s.add("team", links.Request{Password: "sésame"}), s.add("team", links.Request{Password: "sésame"})
	url := l.URL()
	with := func(password string) string { return strings.Replace(url, "//", "//:"+password+"@", 1) }
	for _, asked := range []string{"", "plan", "missing", "?drive=list", "?drive=zip", "?drive=link"} {
		if h := s.want("401", "GET", url+asked, ""); h.Get("WWW-Authenticate") == "" {
			t.Error(h)
		}
		if h := s.want("403", "GET", url+asked, "", "X-Drive", "1"); h.Get("WWW-Authenticate") != "" {
			t.Error(h)
		}
	}
	s.want("403 <script>", "GET", url, "", "Accept", "text/html")
	s.want("401", "GET", url, "", "Authorization", "Basic Ym9zczpzZWNyZXQ=") // the drive's login
	s.want("200 content of", "GET", with("s%C3%A9same")+"plan", "")

	form := []string{"Content-Type", "application/x-www-form-urlencoded", "X-Drive", "1"}
	s.want("403 X-Drive", "POST", url+"?drive=unlock", "password=s%C3%A9same", form[:2]...)
	s.want("403", "POST", url+"?drive=unlock&password=s%C3%A9same", "", form...)
	s.want("400", "POST", url+"?drive=unlock", strings.Repeat("x", 2000), form...)
	cookie, err := http.ParseSetCookie(s.want("200", "POST", url+"?drive=unlock", "password=s%C3%A9same", form...).Get("Set-Cookie"))
	if err != nil || !cookie.HttpOnly || cookie.Path != links.Prefix+l.Token+"/" {
		t.Fatal(cookie, err)
	}
	s.want("200 content of", "GET", url+"plan", "", "Cookie", cookie.Name+"="+cookie.Value)
	s.want("401", "GET", other.URL()+"plan", "", "Cookie", cookie.Name+"="+cookie.Value)
	s.want("401", "GET", url+"plan", "", "Cookie", cookie.Name+"=")

	braked := false
	for i := 0; i < 1000 && !braked; i++ {
		status, _, _ := client(t, "GET", with(fmt.Sprint("guess", i)), "")
		braked = status == http.StatusTooManyRequests
	}
	if !braked {
		t.Error("guesses are not slowed")
	}
	s.want("200 content of", "GET", url+"plan", "", "Cookie", cookie.Name+"="+cookie.Value)
}

func TestUploadsRunNoScriptThroughALink(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	const script = "<script>alert(1)</script>"
	names := []string{"index.html", "a.svg", "a.xhtml", "a.xml", "noname"}
	for _, name := range append(names, "<img src=x>") {
		s.make(t, "team/up/"+name, "", "<!DOCTYPE html>"+script)
	}
	folder := s.add("team/up", links.Request{}).URL()
	for _, name := range names {
		for _, url := range []string{folder + name, s.add("team/up/"+name, links.Request{}).URL()} {
			h := s.want("200 "+script, "GET", url+"?raw", "", "Accept", "text/html")
			if h.Get("Content-Security-Policy") != "sandbox" || h.Get("X-Content-Type-Options") != "nosniff" {
				t.Errorf("%s: %v", name, h)
			}
		}
	}
	for _, accept := range []string{"text/html", "*/*"} {
		if _, text, _ := client(t, "GET", folder, "", "Accept", accept); strings.Contains(text, script) || strings.Contains(text, "<img src=x>") {
			t.Errorf("%s: %.300s", accept, text)
		}
	}
}

func TestACollectingLinkOnlyTakesFilesWhileItsMakerMayWrite(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	url := s.add("team", links.Request{User: anna, Collect: true, Size: 10, Files: 3}).URL()
	s.want("201", "PUT", url+"new", "1234")
	s.want(`200 "room":{"size":6,"files":2}`, "GET", url+"?drive=link", "")
	s.want("413", "PUT", url+"large", "1234567")
	for _, asked := range []string{"", "new", "plan", "?drive=list", "?drive=zip", "plan?download"} {
		s.want("405 only takes files", "GET", url+asked, "")
	}
	locked := s.add("team", links.Request{User: anna, Collect: true, Password: "secret"}).URL()
	s.want("401", "PUT", locked+"late", "1")
	check(t, users.SetFolder(s.users, users.Folder{User: accounts.Everybody, Path: s.at("team"), ReadOnly: true}))
	s.want("404", "PUT", url+"late", "1")
	content, err := os.ReadFile(s.at("team/new"))
	_, late := os.Stat(s.at("team/late"))
	if string(content) != "1234" || late == nil {
		t.Errorf("%q, %v, %v", content, err, late)
	}
}

// The visitors read and send nothing, so only the gateway can end their requests.
func TestATransferEndsWithItsLink(t *testing.T) {
	s := newSharer(t, newHouse(t, folderLines, ""))
	const size = 1 << 30
	s.make(t, "team/big/file", "", "")
	check(t, os.Truncate(s.at("team/big/file"), size))
	awaitRunning := func(want int) {
		for deadline := time.Now().Add(time.Minute); runningLinks() != want; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%d transfers run, want %d", runningLinks(), want)
			}
		}
	}
	revoked := s.add("team/big", links.Request{})
	var ended []*http.Response
	for _, url := range []string{
		revoked.URL() + "file", revoked.URL() + "?drive=zip",
		s.add("team/big/file", links.Request{User: anna}).URL(), s.add("team/big/file", links.Request{User: boss}).URL(),
	} {
		ended = append(ended, get(t, "GET", url))
	}
	get(t, "GET", s.add("team/big/file", links.Request{}).URL()) // it goes on
	collects := s.add("public", links.Request{Collect: true})
	upload, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.drive)
	check(t, err)
	defer upload.Close()
	fmt.Fprintf(upload, "PUT %s%s/half HTTP/1.1\r\nHost: %s\r\nContent-Length: 10\r\nExpect: 100-continue\r\n\r\n", links.Prefix, collects.Token, s.drive)
	began, err := bufio.NewReader(upload).ReadString('\n')
	if !strings.Contains(began, " 100 ") {
		t.Fatal(began, err)
	}
	awaitRunning(6)
	check(t, errors.Join(s.store.Remove(t.Context(), revoked.ID()), s.store.Remove(t.Context(), collects.ID())))
	awaitRunning(3)
	check(t, accounts.Store(s.store).Remove(t.Context(), boss))
	awaitRunning(2)
	_, err = users.RemoveFolder(s.users, accounts.Everybody, s.at("team"))
	check(t, err)
	awaitRunning(1)
	var all sync.WaitGroup
	for _, resp := range ended {
		all.Go(func() {
			n, err := io.Copy(io.Discard, resp.Body)
			if resp.StatusCode != http.StatusOK || err == nil || n >= size {
				t.Errorf("%d: %d bytes, %v", resp.StatusCode, n, err)
			}
		})
	}
	all.Wait()
}

func TestTokensAppearInNoLogAndNotInTheLedger(t *testing.T) {
	for _, format := range []string{"json", "clf combined", "console"} {
		dir, who := files(t)
		logFile, addr := t.TempDir()+"/log", free(t)
		config, err := adapt(fmt.Sprintf(`{
			admin off
			default_bind 127.0.0.1
			storage file_system %s
			log {
				output file %s
				format %s
				level debug
			}
		}
		http://%s {
			log
			log_headers
			dav %s {
				users %s
			}
		}`, t.TempDir(), logFile, format, addr, dir, who))
		check(t, err)
		check(t, caddy.Load(config, true))
		s := newSharer(t, &house{top: dir, users: who, drive: addr})
		l := s.add("", links.Request{Password: "sesame"})
		url, login := l.URL(), strings.Replace(l.URL(), "//", "//:sesame@", 1)
		cookie, err := http.ParseSetCookie(s.want("200", "POST", url+"?drive=unlock", "password=sesame", "Content-Type", "application/x-www-form-urlencoded", "X-Drive", "1").Get("Set-Cookie"))
		check(t, err)
		s.want("200 old", "GET", url+"a", "", "Cookie", cookie.Name+"="+cookie.Value, "Referer", url)
		s.want("200", "GET", strings.TrimSuffix(login, "/"), "")
		s.want("401", "GET", url, "")
		s.want("200 old", "GET", strings.Replace(login, ".honeyant/link", ".%68oneyant/l%69%6Ek", 1)+"a", "")
		_, refusal, _ := client(t, "GET", login+"missing", "")
		client(t, "GET", "http://"+addr+"/.honeyant/invitation/"+l.Token, "")
		s.cutOff.Store(true)
		s.want("503", "GET", url, "")
		stopCaddy(t)
		logged, err := os.ReadFile(logFile)
		check(t, err)
		for where, text := range map[string]string{"log": string(logged), "ledger": fmt.Sprint(book.Recent())} {
			if !strings.Contains(text, links.Prefix+"****") {
				t.Errorf("%s: the %s has no link", format, where)
			}
			for _, secret := range []string{l.Token, cookie.Value, "sesame"} {
				if strings.Contains(text+refusal, secret) {
					t.Errorf("%s: the %s or the error page has %s", format, where, secret)
				}
			}
		}
	}
}
