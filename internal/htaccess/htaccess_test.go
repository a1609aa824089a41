package htaccess

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// site makes files. Semicolons in their text end lines.
func site(t *testing.T, files map[string]string) string {
	t.Helper()
	top := t.TempDir()
	for name, text := range files {
		write(t, filepath.Join(top, name), strings.ReplaceAll(text, "; ", "\n"))
	}
	return top
}

func write(t *testing.T, file, text string) {
	t.Helper()
	err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644))
	if err != nil {
		t.Fatal(err)
	}
}

// routed stands for a request that goes to index.php in place of its file.
const routed = 1

// status judges "PATH", "METHOD PATH" or "METHOD PATH CLIENT".
func status(top, request string) int {
	if request[0] == '/' {
		request = "GET " + request
	}
	parts := append(strings.Split(request, " "), "192.0.2.1")
	err := Check(top, Request{Method: parts[0], Path: parts[1], Client: netip.MustParseAddr(parts[2])})
	if d, ok := errors.AsType[*Denial](err); ok && d.Application != "" {
		return routed
	} else if ok {
		return d.Status
	}
	if err != nil {
		return 503
	}
	return 200
}

func TestDenials(t *testing.T) {
	const front = "RewriteEngine On; RewriteCond %{REQUEST_FILENAME} !-f; RewriteCond %{REQUEST_FILENAME} !-d; RewriteRule . /index.php [L]; "
	type want = map[string]int
	for name, c := range map[string]struct {
		top, inner string // the second lies in d
		want       want
	}{
		"nothing":   {"# Require all denied", "", want{"/": 200, "/d/f.txt": 200, "/d/f.txt/more": 200}},
		"directory": {"", "Require all denied", want{"/": 200, "/dd": 200, "/d": 403, "/d/": 403, "/d/f.txt": 403, "/d/e/none": 403, "/d/a.php/x": 403}},
		"older":     {"", "deny from ALL", want{"/d/f.txt": 403}},
		"by order":  {"", "Order allow,deny", want{"/d/f.txt": 403}},
		"Windows":   {"", "\ufeffRequire all \\\r\n denied\r\n", want{"/d/f.txt": 403}},
		"UTF-16":    {"", "\xff\xfeD\x00e\x00", want{"/d/f.txt": 503}},
		"unclosed":  {"", "</Files>; <IfModule x>; Require all denied", want{"/d/f.txt": 403}},
		"modules": {"<IfModule !mod_authz_core.c>; Deny from all; </IfModule>", "<IfModule mod_authz_core.c>; Require all denied; </IfModule>",
			want{"/": 200, "/d/": 403}},
		"versions": {"<IfVersion < 2.4>; Deny from all; </IfVersion>", "<IfVersion >= 2.3>; Require all denied; </IfVersion>", want{"/": 200, "/d/": 403}},
		"reopened": {"Require all denied", "Require all granted", want{"/": 403, "/d/f.txt": 200}},
		"two sets": {"Deny from all", "Require all granted", want{"/d/f.txt": 403}},
		"names": {`<Files "*.t[wx]t">; Require all denied; </Files>; <Files ~ "^(a|b)\.php$">; Deny from all; </Files>`, "Require all granted",
			want{"/d/f.txt": 403, "/none.txt": 403, "/d/a.php/x": 403, "/d/ftxt": 200, "/d/": 200, "/new\nline.txt": 403}},
		"exceptions": {"", `Require all denied; <FilesMatch "(?i)\.TXT$">; Require all granted; </FilesMatch>`, want{"/d/f.txt": 200, "/d/a.php": 403}},
		"addresses": {"Order deny,allow; Deny from all; Allow from 192.0.2 10.0.0.0/255.0.0.0 ::1", "Require ip 10.1.0.0/16; Require local",
			want{"/": 200, "GET / 192.0.3.1": 403, "GET / 10.9.9.9": 200, "/d/": 403, "GET /d/ ::ffff:10.1.2.3": 200, "GET /d/ ::1": 200}},
		"lists of the unwanted": {"Order allow,deny; Allow from all; Deny from 10.0.0.1; Deny from env=bot",
			"<RequireAll>; Require all granted; Require not ip 10.0.0.2; Require not env bot; </RequireAll>",
			want{"/d/": 200, "GET / 10.0.0.1": 403, "GET / 10.0.0.2": 200, "GET /d/ 10.0.0.2": 403}},
		"a login": {"", "AuthType Basic; Require valid-user", want{"/d/f.txt": 403}},
		"either":  {"Require valid-user; Order allow,deny; Allow from 10.0.0.1; Satisfy any", "", want{"/": 403, "GET / 10.0.0.1": 200}},
		"methods": {"<LimitExcept GET POST>; Require all denied; </LimitExcept>", "<Limit POST>; Deny from all; </Limit>",
			want{"HEAD /": 200, "PUT /": 403, "/d/": 200, "POST /d/": 403}},
		"uploads": {"", "<IfModule php_module>; php_flag engine off; </IfModule>", want{"/d/a.php": 403, "/d/f.txt": 200, "/index.php": 200}},
		"rewrites": {`RewriteEngine on; RewriteRule ^(?!open)[^.]+$ - [F]; RewriteRule ^/?(LOGS|d)/ - [NC,R=404,L]; RewriteRule old - [G]`, "",
			want{"/": 200, "/notes": 403, "/opened": 200, "/logs/a.log": 404, "/d/f.txt": 404, "/old.html": 410}},
		"engine off":     {"RewriteRule . - [F]", "", want{"/d/": 200}},
		"nearer rules":   {"RewriteEngine on; RewriteRule txt - [F]", "RewriteRule ^a - [F]", want{"/f.txt": 403, "/d/f.txt": 200, "/d/a.php": 403}},
		"behind a route": {front + "RewriteRule ^d/ - [F]", "", want{"/d/f.txt": 403, "/d/post": 200}},
		"hidden": {"RewriteEngine on; RewriteCond %{REQUEST_FILENAME} -f; RewriteCond %{REQUEST_FILENAME} !\\.txt$; RewriteRule . index.php?/$1 [L]", "",
			want{"/d/a.php": routed, "/d/f.txt": 200, "/d/none": 200, "/index.php": 200, "/index.php/x": 200}},
		"spared by the unknown": {"RewriteEngine on; RewriteCond %{DOCUMENT_ROOT}/$1 -f; RewriteRule (.*) - [L]; RewriteRule ^ index.php [L]", "", want{"/d/f.txt": 200}},
		"spared if not empty":   {"RewriteEngine on; RewriteCond %{REQUEST_FILENAME} -s [OR]; RewriteCond %{REQUEST_FILENAME} -l; RewriteRule ^ - [L]; RewriteRule ^ index.php [L]", "", want{"/d/f.txt": 200}},
		"inherited":             {"RewriteEngine on; RewriteRule txt$ - [F]", "RewriteOptions Inherit; RewriteRule ^x - [F]", want{"/d/f.txt": 403, "/d/x": 403, "/d/a.php": 200}},
		"no backtracking":       {`RewriteEngine on; RewriteRule (.*)/(.*)/(.*)\.sql$ - [F]`, "", want{strings.Repeat("/a", 2000) + ".sqlx": 200}},
		"heavy together":        {strings.Repeat("a; ", 10000), strings.Repeat("a; ", 12000), want{"/": 200, "/d/": 503}},
		"led away":              {"RewriteEngine on; RewriteRule . other.php [L]; RewriteRule ^d/ - [F]", "", want{"/d/f.txt": 403}},
		"spared":                {`RewriteEngine on; RewriteRule \.txt$ - [L]; RewriteRule !^d/ - [S=1]; RewriteRule . - [F]`, "", want{"/d/f.txt": 200, "/x": 200, "/d/a.php": 403}},
		"conditions": {`RewriteEngine on; RewriteCond %{REQUEST_URI} !=/index.php; RewriteRule \.php - [F]; RewriteCond %{HTTP_USER_AGENT} !good; RewriteRule . - [F]`, "",
			want{"/index.php": 200, "/d/a.php": 403, "/d/f.txt": 200}},
		"or":        {"RewriteEngine on; RewriteCond %{HTTP_HOST} x [OR]; RewriteCond %{REQUEST_FILENAME} -f; RewriteRule ^d - [F]", "", want{"/d/f.txt": 403, "/d/": 200}},
		"a chain":   {"RewriteEngine on; RewriteRule ^x - [C]; RewriteRule . - [F]", "", want{"/d/": 200}},
		"redirects": {`RedirectMatch 404 \.txt$; Redirect 403 /d/e; Redirect 301 /d /e`, "", want{"/d/f.txt": 404, "/d/e/x": 403, "/d/ee": 200}},
		"too deep":  {strings.Repeat("<IfModule a>; ", maxDepth), "", want{"/": 503}},
		"too many":  {strings.Repeat("RewriteRule a -; ", maxWeight/patternWeight), "", want{"/": 503}},
		"too large": {"", strings.Repeat("#", maxFile+1), want{"/": 200, "/d/f.txt": 503}},
		"too slow":  {`<FilesMatch "^(a|aa?)+\1$">; Require all denied; </FilesMatch>`, "", want{"/" + strings.Repeat("a", 200) + "b": 503}},
	} {
		top := site(t, map[string]string{Name: c.top, "d/" + Name: c.inner, "d/f.txt": "", "d/a.php": "", "index.php": ""})
		for request, want := range c.want {
			if got := status(top, request); got != want {
				t.Errorf("%s: %q gives %d, want %d", name, request, got, want)
			}
		}
	}
}

func TestAChangeHoldsAtOnce(t *testing.T) {
	top := t.TempDir()
	file := filepath.Join(top, Name)
	for _, c := range []struct {
		text string
		want int
	}{{"Require all granted", 200}, {"Require all denied ", 403}, {"Require all granted", 200}} {
		write(t, file, c.text)
		if got := status(top, "/"); got != c.want {
			t.Errorf("%q gives %d", c.text, got)
		}
	}
	elsewhere := site(t, map[string]string{"rules": "Deny from all"})
	err := errors.Join(os.Remove(file), os.Symlink(elsewhere+"/rules", file))
	if got := status(top, "/"); got != 403 || err != nil {
		t.Errorf("through a symlink: %d, %v", got, err)
	}
	err = errors.Join(os.Remove(file), syscall.Mkfifo(file, 0o600))
	if got := status(top, "/"); got != 200 || err != nil {
		t.Errorf("beside a pipe: %d, %v", got, err)
	}
}

func TestWarningsNameWhatIsNotFollowed(t *testing.T) {
	top := site(t, map[string]string{
		"blog/" + Name: "Options -Indexes; RewriteEngine On; RewriteRule ^index\\.php$ - [L]; RewriteCond %{REQUEST_FILENAME} !-f; RewriteRule . /blog/index.php [L]",
		"data/" + Name: "Order allow,deny; Deny from all",
		"in/" + Name:   "AuthType Basic; Require valid-user",
		"old/" + Name:  "Header set A b; Header set C d; RewriteRule a b; RewriteCond %{HTTP_HOST} x; RewriteRule . - [F]; <If true>; Deny from all; </If>; <FilesMatch (>",
	})
	got := strings.ReplaceAll(fmt.Sprintf("%q", Warnings(t.Context(), top)), top, "")
	want := `["/in/.htaccess has Require valid-user (line 2), which no visitor can meet here. For a password, remove it and give --login." ` +
		`"These rules of /old/.htaccess have no effect: Header (line 1), RewriteRule (line 3), a denial by RewriteRule (line 5), <If> (line 6), <FilesMatch> (line 9). ` +
		`See: honeyant help php#private-files"]`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := fmt.Sprint(Denying(t.Context(), top)); got != "[data/.htaccess in/.htaccess]" {
		t.Errorf("these deny something: %s", got)
	}
}

func TestHeavyFilesAreForgottenFirst(t *testing.T) {
	light := site(t, map[string]string{Name: "Deny from all"})
	status(light, "/")
	for range 2 * maxCached / maxWeight {
		status(site(t, map[string]string{Name: strings.Repeat("a; ", maxWeight/lineWeight*3/4)}), "/")
	}
	if recall(light+"/"+Name).directives == nil || cache.weight > maxCached {
		t.Errorf("the light file is forgotten, or all weigh %d", cache.weight)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("<Files ~ \"a\\\">\nRequire not ip 1.2/8\n</Files>\nRewriteCond %{REQUEST_URI} !=\\\nRewriteRule '")
	f.Add("<\n<>\n\"\nRequire\nDeny\n<IfVersion>\nRedirect 403\n<Files>")
	f.Fuzz(func(t *testing.T, text string) {
		directives := parse(Name, text).directives
		var survey found
		survey.note(directives, true)
		j := &judge{Request: Request{Path: "/a", Method: "GET"}, levels: []level{{directives, "/", "a"}}, name: "a"}
		for _, d := range []*Denial{j.byAccess(), j.byRewrite(), j.byRedirect()} {
			if d != nil && (d.Line < 1 || d.Line > strings.Count(text, "\n")+1) {
				t.Errorf("a denial by line %d", d.Line)
			}
		}
	})
}

func TestARuleThatLeadsIntoAPublicDirectoryHidesTheRest(t *testing.T) {
	top := site(t, map[string]string{
		Name:        `RewriteEngine on; RewriteRule ^(\.well-known/.*)$ $1 [L]; RewriteRule ^$ webroot/ [L]; RewriteRule (.*) webroot/$1 [L]`,
		"index.php": "", "logs/error.log": "", "config/app.php": "", "webroot/a.css": "", ".well-known/a.txt": "",
	})
	for request, want := range map[string]int{
		"/logs/error.log": routed, "/config/app.php": routed, "/": 200, "/index.php": 200, "/posts/1": 200, "/webroot/a.css": 200, "/.well-known/a.txt": 200,
	} {
		if got := status(top, request); got != want {
			t.Errorf("%s gives %d, want %d", request, got, want)
		}
	}
	if said := strings.Join(Warnings(t.Context(), top), "\n"); !strings.Contains(said, "--public webroot") {
		t.Errorf("the warnings are %q", said)
	}
}

func TestNoRuleClosesAStaticSiteInSilence(t *testing.T) {
	const toScript = "RewriteEngine on; RewriteRule ^(.*)$ index.php [L]"
	for rules, closes := range map[string]bool{
		"Deny from all": true, "Order allow,deny": true, "Require ip 192.0.2.0/24": true, toScript: true,
		"RewriteEngine on; RewriteRule (.*) public/$1":                                        true,
		"Order allow,deny; Allow from all":                                                    false,
		"RewriteEngine on; RewriteCond %{REQUEST_FILENAME} !-f; RewriteRule . /index.php [L]": false,
	} {
		top := site(t, map[string]string{Name: rules, "index.html": ""})
		warned := strings.Contains(fmt.Sprint(Warnings(t.Context(), top)), "front page: line ")
		if listed := len(Denying(t.Context(), top)) > 0; warned != closes || listed != closes {
			t.Errorf("%s: warned %v, listed %v", rules, warned, listed)
		}
	}
	if top := site(t, map[string]string{Name: "\x00"}); len(Denying(t.Context(), top)) == 0 {
		t.Error("a file that fails all requests is not listed")
	}
	if top := site(t, map[string]string{Name: toScript, "index.html": "", "index.php": ""}); FrontDenial(top) != nil {
		t.Error("an application's own router counts as a denial")
	}
}
