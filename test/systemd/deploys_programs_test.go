// This file has the programs of TestDeploys, and what a visitor does with each. A page takes its
// release's mark from two files, so half a release shows.

package systemd_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
)

// program is something to deploy. In its files, MARK stands for the release's mark.
type program struct {
	name  string
	site  string
	flags string            // of its first deploy
	base  string            // what programs.sh has fetched for it
	files map[string]string // the person's own
	page  string            // has the marks
	bulk  int               // further files, which change with each release

	broken    map[string]string // files of a bad release
	lastWords string            // what that prints
	logs      string            // what a good one prints

	setUp func(*deployed) error      // in a browser
	write func(*deployed, int) error // it keeps what is confirmed
}

var deployables = []program{staticFiles, notes, wordPress, nodeRED, gitea}

const twoMarks = "MARK MARK"

var staticFiles = program{
	name:  "static",
	site:  "www." + domain,
	files: map[string]string{"index.html": twoMarks},
	bulk:  500,
}

// notesScript reads one mark from a file.
const notesScript = `#!/bin/sh
case $QUERY_STRING in
add=*) printf '\n%s\n' "${QUERY_STRING#*=}" | dd of=../../notes oflag=append conv=notrunc,fsync status=none || exit ;;
has=*) text=$(grep -Fx "${QUERY_STRING#*=}" ../../notes) ;;
esac
printf 'Content-Type: text/plain\r\n\r\nMARK %s %s confirmed' "$(cat ../../version)" "$text"
`

// notes is no real program, but it starts at once.
var notes = program{
	name:  "notes",
	site:  "notes." + domain,
	flags: "--port 8090 -- ./start",
	files: map[string]string{
		"start":                 "#!/bin/sh\necho notes are open\nexec busybox httpd -f -p 127.0.0.1:$PORT -h www\n",
		"www/cgi-bin/index.cgi": notesScript,
		"version":               "MARK",
	},
	bulk:      500,
	broken:    map[string]string{"start": "#!/bin/sh\necho the ink is dry >&2\nexit 1\n"},
	lastWords: "the ink is dry",
	logs:      "notes are open",
	write:     (*deployed).addNote,
}

func (a *deployed) addNote(n int) error {
	note := fmt.Sprint("note-", n, "-end")
	_, err := a.browser().ask("GET", a.url(a.page+"?add="+note), "", "confirmed")
	if err == nil {
		a.keep(a.url(a.page+"?has="+note), note)
	}
	return err
}

const wordPressSettings = `<?php
foreach (['DB_NAME', 'DB_USER', 'DB_PASSWORD'] as $name) define($name, getenv($name));
define('DB_HOST', getenv('DB_HOST') . ':' . getenv('DB_PORT'));
const WP_HTTP_BLOCK_EXTERNAL = true, AUTOMATIC_UPDATER_DISABLED = true, WP_DEFAULT_THEME = 'twentytwentyone';
$table_prefix = 'wp_';
define('SETTINGS', 'MARK');
require_once __DIR__ . '/wp-settings.php';
`

const wordPressPlugin = "wp-content/mu-plugins/mark.php"

var wordPress = program{
	name:  "wordpress",
	site:  domain,
	flags: "--php --db mariadb",
	base:  "wordpress",
	files: map[string]string{
		"wp-config.php": wordPressSettings,
		wordPressPlugin: `<?php add_action('wp_footer', fn () => print(SETTINGS . ' MARK'));`,
	},
	broken:    map[string]string{wordPressPlugin: `<?php add_action('wp_footer' fn);`},
	lastWords: "syntax error",
	setUp:     (*deployed).installWordPress,
	write:     func(a *deployed, n int) error { return a.publish(n) },
}

func (a *deployed) installWordPress() error {
	form := url.Values{
		"weblog_title": {"Honey"}, "user_name": {author}, "admin_email": {author + "@" + domain},
		"admin_password": {authorsPassword}, "admin_password2": {authorsPassword},
	}
	_, err := a.browser().ask("POST", a.url("wp-admin/install.php?step=2"), form.Encode(), "Success")
	return err
}

const nodeREDSettings = `module.exports = {
  uiHost: "127.0.0.1",
  uiPort: process.env.PORT,
  flowFile: "flows.json",
  functionGlobalContext: {fs: require("fs"), mark: "MARK"},
}
`

// nodeREDFlow syncs a note, which Node-RED's own file node would not.
const nodeREDFlow = `[
  {"id": "tab", "type": "tab"},
  {"id": "in", "z": "tab", "type": "http in", "method": "get", "url": "/notes", "wires": [["work"]]},
  {"id": "work", "z": "tab", "type": "function", "outputs": 1, "wires": [["out"]], "func": %q},
  {"id": "out", "z": "tab", "type": "http response"}
]`

const nodeREDFunction = `const fs = global.get("fs"), {add, has} = msg.req.query;
if (add) fs.appendFileSync("notes", "\n" + add + "\n", {flush: true});
const found = has && fs.readFileSync("notes", "utf8").includes(has) ? has : "";
msg.payload = [global.get("mark"), fs.readFileSync("version"), found, "confirmed"].join(" ");
return msg;`

var nodeRED = program{
	name:  "node-red",
	site:  "flows." + domain,
	flags: "--port 1880 -- node node_modules/node-red/red.js --userDir . --settings ./settings.js",
	base:  "node-red",
	files: map[string]string{
		"settings.js": nodeREDSettings,
		"flows.json":  fmt.Sprintf(nodeREDFlow, nodeREDFunction),
		"version":     "MARK",
	},
	page:      "notes",
	broken:    map[string]string{"settings.js": `module.exports = require("a-missing-module")`},
	lastWords: "a-missing-module",
	logs:      "Started flows",
	write:     (*deployed).addNote,
}

const (
	oldGitea, newGitea = "gitea-1.25.4", "gitea-1.25.5"
	giteaHeader        = "custom/templates/custom/header.tmpl"
)

// giteaProject has the usual parts of a published file. REGISTRY stands for the test's own.
const giteaProject = `version: "3"
services:
  server:
    image: REGISTRY/` + oldGitea + `
    container_name: gitea
    restart: always
    environment:
      - APP_NAME=MARK
      - DB_HOST=db:5432
      - DB_PASSWD=${POSTGRES_PASSWORD}
    volumes:
      - gitea:/data
      - ./custom:/custom:ro
    ports:
      - "3000:3000"
    depends_on:
      - db
  db:
    image: REGISTRY/postgres
    restart: always
    environment:
      - POSTGRES_PASSWORD=${POSTGRES_PASSWORD}
    volumes:
      - postgres:/var/lib/postgresql/data
volumes:
  gitea:
  postgres:
`

// giteaImage is a script for engine.Image. Like the usual image, it makes the settings of the
// environment.
const giteaImage = `cp %s/gitea /usr/bin/git bin/
cp --parents -L $(ldd bin/gitea bin/git | grep -o '/[^ ]*\.so[^ ]*' | sort -u) .
echo git:x:1000:1000::/data:/bin/sh >etc/passwd
mkdir data
chown 1000:1000 data
cat >start <<'END'
set -e
cat >/tmp/app.ini <<INI
APP_NAME = $APP_NAME
[server]
ROOT_URL = https://git.` + domain + `/
DISABLE_SSH = true
[database]
DB_TYPE = postgres
HOST = $DB_HOST
NAME = postgres
USER = postgres
PASSWD = $DB_PASSWD
[security]
INSTALL_LOCK = true
[indexer]
ISSUE_INDEXER_TYPE = db
[log]
logger.router.MODE =
INI
set -- gitea --config /tmp/app.ini --work-path /data --custom-path /custom
if [ ! -e /data/installed ]; then
  until "$@" migrate; do sleep 1; done
  "$@" admin user create --admin --username ` + author + ` --password '` + authorsPassword + `' --email otto@` + domain + `
  touch /data/installed
fi
exec "$@" web
END`

var gitea = program{
	name: "gitea",
	site: "git." + domain,
	files: map[string]string{
		"docker-compose.yml": giteaProject,
		".env":               "POSTGRES_PASSWORD=change-me\n",
		giteaHeader:          "<meta name=mark content=MARK>",
	},
	broken:    map[string]string{giteaHeader: "{{if}}"},
	lastWords: "missing value for if",
	logs:      "Listen: http",
	setUp:     (*deployed).makeRepository,
	write:     (*deployed).fileIssue,
}

func (a *deployed) askGitea(path, kind, body string, answer any) error {
	b := a.browser()
	b.header.Set("Content-Type", kind)
	address := fmt.Sprintf("https://%s@%s/api/v1/%s", url.UserPassword(author, authorsPassword), a.site, path)
	said, err := b.ask("POST", address, body, "")
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(said), answer)
}

func (a *deployed) makeRepository() error {
	return a.askGitea("user/repos", "application/json", `{"name": "honey"}`, &struct{}{})
}

// fileIssue writes to both volumes: the issue is in the database, and its attachment a file.
func (a *deployed) fileIssue(n int) error {
	const issues = "repos/" + author + "/honey/issues"
	var made struct {
		Number int
		File   string `json:"browser_download_url"`
	}
	title := fmt.Sprint("issue-", n, "-end")
	err := a.askGitea(issues, "application/json", fmt.Sprintf(`{"title": %q}`, title), &made)
	if err != nil {
		return err
	}
	issue := fmt.Sprint(issues, "/", made.Number)
	a.keep(a.url("api/v1/"+issue), title)

	text := strings.Repeat(title+"\n", 1000)
	form := "--part\r\nContent-Disposition: form-data; name=attachment; filename=log.txt\r\n\r\n" + text + "\r\n--part--\r\n"
	err = a.askGitea(issue+"/assets", "multipart/form-data; boundary=part", form, &made)
	if err == nil {
		a.keep(made.File, text)
	}
	return err
}
