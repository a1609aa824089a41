// This file has the programs of TestCopies. Each lists its writes as NUMBER.MARK and refuses no
// repetition, so a request that is sent twice shows. The file flaw makes a release bad.

package systemd_test

import (
	"fmt"
	"maps"
	"path/filepath"
)

// The flaws of a bad release.
const (
	serverErrors = "errors"
	crashAtStart = "crash"
	neverAnswers = "hang"
	failingCheck = "check"
	wrongPort    = "port"
)

// ledgerProgram is something to deploy in copies. In its files, MARK stands for the release's mark.
type ledgerProgram struct {
	name    string
	flags   string // of its first deploy
	root    string // precedes the paths /add, /list and /health
	migrate string // a shell's line
	files   map[string]string
	prepare func(w *week, dir string)
	// schema returns the files of the migration of that number, from 1 on.
	schema func(n int) map[string]string
	// pausesToMigrate means that it cannot have --migrate-live.
	pausesToMigrate bool
}

// flawedStart precedes the server's command. That has copy-of-NAME among its arguments, by which
// the test finds its processes.
const flawedStart = `case $(cat flaw) in
crash) echo the ink is dry >&2; exit 1 ;;
port) PORT=$((PORT + 700)) ;;
esac
exec `

// noteMigration leaves a file for each run.
const noteMigration = "dd if=flaw of=$(mktemp data/migration-MARK.MARK.XXXXXX) conv=fsync status=none\n"

const tallyScript = `#!/bin/sh
cd ../..
read -r flaw <flaw
status=200
case $flaw$PATH_INFO in
errors | check/health) status=500 ;;
hang*) sleep 3600 ;;
*/add) file=$(mktemp "data/$(head -c "$CONTENT_LENGTH").MARK.XXXXXX") && dd if=flaw of="$file" conv=fsync status=none || status=503 ;;
*/list) text=$(cd data && echo *) || status=503 ;;
esac
printf 'Status: %s Tally\r\nContent-Type: text/plain\r\n\r\nMARK\n%s\nconfirmed' $status "$text"
`

const tallyRoot = "/cgi-bin/index.cgi"

func tallyFiles(name, address string) map[string]string {
	return map[string]string{
		"start":           flawedStart + "busybox httpd -f -p " + address + " -h www -r copy-of-" + name + "\n",
		"migrate":         noteMigration,
		"www" + tallyRoot: tallyScript,
	}
}

// tally is no real program, but it starts at once.
var tally = ledgerProgram{
	name:    "tally",
	flags:   "--data data -- sh start",
	root:    tallyRoot,
	migrate: "sh migrate",
	files:   tallyFiles("tally", "127.0.0.1:$PORT"),
}

const tallyDockerfile = `FROM %s
COPY . /app
WORKDIR /app
VOLUME /app/data
EXPOSE 8080
STOPSIGNAL SIGKILL
CMD ["sh", "start"]
`

var tallyInImage = ledgerProgram{
	name:            "dockerfile",
	root:            tallyRoot,
	migrate:         "sh migrate",
	files:           tallyFiles("dockerfile", "$PORT"),
	prepare:         func(w *week, dir string) { w.save(dir+"/Dockerfile", fmt.Sprintf(tallyDockerfile, w.image)) },
	pausesToMigrate: true,
}

const ledgerSettings = `import dj_database_url

SECRET_KEY = "nothing is signed"
ALLOWED_HOSTS = ["django.test"]
DATABASES = {"default": dj_database_url.config()}
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
INSTALLED_APPS = ["ledger"]
ROOT_URLCONF = "ledger.urls"
USE_I18N = False
LOGGING = {"version": 1, "handlers": {"console": {"class": "logging.StreamHandler"}}, "root": {"handlers": ["console"]}}
`

const ledgerModels = `from django.db import models

class Entry(models.Model):
    text = models.TextField()
`

// ledgerViews keeps every fourth write as an upload, and the others as rows.
const ledgerViews = `import os, tempfile, time
from django.http import HttpResponse
from django.urls import path
from ledger.models import Entry

flaw = open("flaw").read().strip()

def answer(lines=(), fails=False):
    if flaw == "hang":
        time.sleep(3600)
    return HttpResponse("\n".join(["MARK", *lines, "confirmed"]), status=500 if fails else 200)

def front(request):
    Entry.objects.exists()
    return answer(fails=flaw == "errors")

def add(request):
    number = int(request.body)
    if number % 4:
        Entry.objects.create(text=f"{number}.MARK")
    else:
        with tempfile.NamedTemporaryFile(dir="data", prefix=f"{number}.MARK.", delete=False) as upload:
            os.fsync(upload.fileno())
    return answer()

urlpatterns = [
    path("", front),
    path("add", add),
    path("list", lambda request: answer([*Entry.objects.values_list("text", flat=True), *os.listdir("data")])),
    path("health", lambda request: answer(fails=flaw == "check")),
]
`

const ledgerMigration = `from django.db import migrations, models

class Migration(migrations.Migration):
    dependencies = [%s]
    operations = [migrations.%s]
`

const ledgerPython = "env PYTHONPATH=vendor DJANGO_SETTINGS_MODULE=ledger.settings /usr/bin/python3 -m "

// djangoLedger has its modules in the release, so that no deploy waits for a build.
var djangoLedger = ledgerProgram{
	name:    "django",
	flags:   "--db postgres --data data -- sh start",
	migrate: "sh -e migrate",
	files: map[string]string{
		"start":                         flawedStart + ledgerPython + "gunicorn 'django.core.wsgi:get_wsgi_application()' --workers 2 --preload --timeout 0 --bind 127.0.0.1:$PORT --name copy-of-django\n",
		"migrate":                       ledgerPython + "django migrate\n" + noteMigration,
		"ledger/__init__.py":            "",
		"ledger/migrations/__init__.py": "",
		"ledger/settings.py":            ledgerSettings,
		"ledger/models.py":              ledgerModels,
		"ledger/urls.py":                ledgerViews,
	},
	prepare: vendorDjango,
	schema:  ledgerSchema,
}

func vendorDjango(w *week, dir string) {
	wheels, err := filepath.Abs(filepath.Join(frameworksDir, django.name, "packages"))
	check(w.t, err)
	w.shell(fmt.Sprintf(`for wheel in %s/*.whl; do /usr/bin/python3 -m zipfile -e $wheel %s/vendor; done
		cd %[2]s/vendor/django; rm -r contrib conf/locale/*/`, wheels, dir))
}

// ledgerSchema makes the table, and then adds columns that the code before can do without.
func ledgerSchema(n int) map[string]string {
	after := ""
	change := `CreateModel("Entry", [("id", models.AutoField(primary_key=True)), ("text", models.TextField())])`
	if n > 1 {
		after = fmt.Sprintf(`("ledger", "step%d")`, n-1)
		change = fmt.Sprintf(`AddField("Entry", "column%d", models.TextField(null=True))`, n)
	}
	return map[string]string{fmt.Sprintf("ledger/migrations/step%d.py", n): fmt.Sprintf(ledgerMigration, after, change)}
}

// withSchema returns the program with the files of one more migration.
func (p ledgerProgram) withSchema(n int) ledgerProgram {
	if p.schema != nil {
		p.files = maps.Clone(p.files)
		maps.Copy(p.files, p.schema(n))
	}
	return p
}
