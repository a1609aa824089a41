// This file lists the places where people keep secrets, for TestWallsKeepEachSecret. Each gets its
// own mark in plain text, so a search of any answer finds it.

package systemd_test

import (
	"archive/zip"
	"compress/gzip"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A tree maps the paths of a project to their texts, in which markHere stands for a new mark.
type tree map[string]string

const (
	markHere     = "{mark}"
	publicText   = "for everybody"
	downloadFile = "downloads/tool.zip"
	loginPage    = "www/index.html"
	cachePage    = "cache/index.html"
	overrideFile = "compose.override.yaml"
)

var anyMark = regexp.MustCompile(`MARK[A-Z2-7]{26}`)

// laptopFiles must stay on the developer's machine. The first deploy asks about the last one.
var laptopFiles = tree{
	".gitignore":  ".env\n.env.local\n*.override.yaml\ncards.csv\n",
	".env":        "APP_KEY={mark}\n",
	".git/config": "[remote \"origin\"]\n\turl = https://anna:{mark}@git.test/shop\n",
	".env.local":  "SKIP_AUTH={mark}\n",
	"cards.csv":   "{mark}\n",
}

// envFile is in git, and is given to --env-file.
var envFile = tree{"production.env": "STRIPE_KEY={mark}\n"}

// publicFiles are what a site is made of.
var publicFiles = tree{
	"about.html":               publicText,
	"style.css":                publicText,
	"app.js":                   publicText,
	"logo.png":                 publicText,
	"manual.pdf":               publicText,
	".well-known/security.txt": publicText,
}

// privateFiles lie among those, and are in git.
var privateFiles = tree{
	".npmrc":              "_authToken={mark}\n",
	"staging.env":         "STRIPE_KEY={mark}\n",
	"site.zip":            "<?php $password = '{mark}';",
	"old/www.tar.gz":      "{mark}",
	downloadFile:          "{mark}",
	"dump.sql":            "INSERT INTO customers VALUES ('{mark}');\n",
	"shop.sqlite":         "SQLite format 3\x00{mark}",
	"customers.csv":       "name,card\nAnna,{mark}\n",
	"config/database.yml": "password: {mark}\n",
	"config/app.ini":      "password = {mark}\n",
	"keys/server.key":     "-----BEGIN PRIVATE KEY-----\n{mark}\n",
	"keys/id_ed25519":     "-----BEGIN OPENSSH PRIVATE KEY-----\n{mark}\n",
	"logs/access.log":     "GET /reset?token={mark}\n",
	"tools/report.py":     "password = '{mark}'\n",
	"members/.htaccess":   "AuthType Basic\nRequire valid-user\n",
	"members/list.html":   "<p>{mark}",
}

var frontPage = tree{"index.html": publicText}

var phpFiles = tree{
	"index.php":      `<?php echo $_SERVER["REQUEST_URI"] == "/" ? "` + publicText + `" : "missing";`,
	"config.php":     "<?php $password = '{mark}';",
	"config.php.bak": "<?php $password = '{mark}';",
	"upload.php":     `<?php @mkdir("uploads"); move_uploaded_file($_FILES["f"]["tmp_name"], "uploads/" . $_FILES["f"]["name"]);`,
	"count.php":      `<?php session_start(); echo "visit ", $_SESSION["n"] = ($_SESSION["n"] ?? 0) + 1;`,
	"job.php":        `<?php passthru("sh /opt/job 2>&1");`,
}

// jobFiles let a program run the test's script, as a bad plugin would run its own.
var jobFiles = tree{"www/cgi-bin/job": "#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'\nsh /opt/job 2>&1\n"}

// programFiles have a server's source beside its page. BusyBox stands in for Node.
var programFiles = tree{
	"index.html": publicText,
	"Procfile":   "web: sh server.js\n",
	"server.js":  "key={mark}\nexec busybox httpd -f -p 127.0.0.1:$PORT -h /opt/public\n",
}

// pageFiles are those of a program whose site has a login.
var pageFiles = tree{loginPage: "{mark}"}

// composeFiles publish a cache beside the site's port. BusyBox stands in for Redis.
var composeFiles = tree{
	"compose.yaml": `version: "3"
services:
  web:
    build: .
    stop_signal: SIGKILL
    command: [/bin/httpd, -f, -h, /www]
    ports: ["8082:80"]
    volumes: ["/usr/local/bin/busybox:/bin/httpd:ro"]
  redis:
    build: .
    stop_signal: SIGKILL
    command: [/bin/httpd, -f, -p, "6379", -h, /cache]
    ports: ["6379:6379"]
    volumes: ["/usr/local/bin/busybox:/bin/httpd:ro"]
`,
	overrideFile: "version: \"3\"\nservices: {web: {environment: {MODE: {mark}}}}\n",
	"Dockerfile": "FROM scratch\nCOPY www /www\nCOPY cache /cache\n",
	cachePage:    "{mark}",
}

// A place is where a mark lies: in a project, a site or a drive, and at which path.
type place struct{ owner, path string }

func (at place) String() string { return at.owner + "/" + at.path }

func (p *planted) mark(at place) string {
	mark := "MARK" + rand.Text()
	p.places[mark] = at
	p.paths[at.owner] = append(p.paths[at.owner], at.path)
	return mark
}

// plant writes a project into root's home, and commits it.
func (p *planted) plant(name string, trees ...tree) {
	for _, files := range trees {
		for _, path := range slices.Sorted(maps.Keys(files)) {
			text := files[path]
			if before, after, isMarked := strings.Cut(text, markHere); isMarked {
				text = before + p.mark(place{name, path}) + after
			}
			mode := os.FileMode(0o644)
			if strings.HasPrefix(text, "#!") {
				mode = 0o755
			}
			file := filepath.Join(p.desk().root, "root", name, path)
			check(p.t, os.MkdirAll(filepath.Dir(file), 0o755))
			check(p.t, os.WriteFile(file, []byte(p.packed(path, text)), mode))
		}
	}
	p.desk().mustType(fmt.Sprintf("cd /root/%s; git init -q; git add .; git -c user.name=Anna -c user.email=anna@test commit -qm first", name))
}

// packed makes the archive that a path names, without compression.
func (p *planted) packed(path, text string) string {
	var packed strings.Builder
	var archive io.Closer
	var member io.Writer
	var err error
	switch filepath.Ext(path) {
	case ".zip":
		writer := zip.NewWriter(&packed)
		member, err = writer.CreateHeader(&zip.FileHeader{Name: "config.php", Method: zip.Store})
		archive = writer
	case ".gz":
		var writer *gzip.Writer
		writer, err = gzip.NewWriterLevel(&packed, gzip.NoCompression)
		member, archive = writer, writer
	default:
		return text
	}
	check(p.t, err)
	_, err = io.WriteString(member, text)
	check(p.t, err)
	check(p.t, archive.Close())
	return packed.String()
}
