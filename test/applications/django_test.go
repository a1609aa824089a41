package applications_test

// Django under Gunicorn: a service of the colony behind --follow, and a process behind Apache's
// proxy. Its settings name no proxy, so it sees HTTPS only if Gunicorn believes the header.

import (
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	gunicornPort = "8000"
	python       = "/usr/bin/python3"
)

var django = application{
	name: "django",
	layout: python + ` -m django startproject hive .
cat >>hive/settings.py <<'END'
DEBUG = False
ALLOWED_HOSTS = ['django.test']
SECURE_SSL_REDIRECT = SESSION_COOKIE_SECURE = CSRF_COOKIE_SECURE = True
MEDIA_ROOT = BASE_DIR / 'media'
END
cat >>hive/urls.py <<'END'` + djangoViews + "END",
	serve: serveDjango,
	life:  djangoLife,
}

const djangoViews = `
from django.contrib.admin.views.decorators import staff_member_required
from django.core.files.storage import default_storage
from django.http import FileResponse, HttpResponse

def front(request):
    visitor = request.headers.get('X-Forwarded-For')
    return HttpResponse(f'version 1 at {request.build_absolute_uri()} for {visitor}.')

@staff_member_required
def files(request, name):
    if request.method == 'POST':
        return HttpResponse(default_storage.save(name, request.FILES['file']), status=201)
    return FileResponse(default_storage.open(name))

urlpatterns += [path('', front), path('files/<name>', files)]
`

const apacheForGunicorn = `
ProxyPreserveHost On
RequestHeader unset X-Forwarded-For
RequestHeader set X-Forwarded-Proto https
ProxyPass / http://127.0.0.1:` + gunicornPort + `/ disablereuse=on
`

// pythonLine keeps compiled modules outside of /usr, which is read-only here.
func (w *world) pythonLine(args ...string) []string {
	return append([]string{"/usr/bin/env", "PYTHONPYCACHEPREFIX=" + w.Dir + "/pycache", python}, args...)
}

func (w *world) gunicornLine(more ...string) []string {
	line := w.pythonLine("/usr/bin/gunicorn", "--bind", "127.0.0.1:"+gunicornPort, "--timeout", "0", "hive.wsgi")
	return append(line, more...)
}

func serveDjango(w *world, apache, colony *side) {
	w.shell(w.plain, w.Dir, "install -d -o "+webUser+" pycache")
	gunicorn := w.start(w.plain, "gunicorn", w.gunicornLine("--chdir", apache.root, "--user", webUser)...)
	w.awaitPort(w.plain, "tcp", "127.0.0.1:"+gunicornPort)
	w.startApache(apache, apacheForGunicorn)
	apache.restart = func() { gunicorn.Signal(syscall.SIGHUP) }

	for _, m := range w.members {
		w.honeyant(m, "node", "allow", "services")
		w.start(m, "service", "sh", "-c", supervisor, "sh", m.Program, "--dir", m.Dir, "service", "run", m.Mount+"/django")
	}
	add := []string{"service", "add", colony.root, "--port", gunicornPort, "--user", webUser, "--timeout", stateLimit.String(), "--"}
	w.honeyant(w.members[0], append(add, w.gunicornLine()...)...)
	w.addSite(colony, "--follow", colony.root)

	// Only the machine that runs a service may write to its directory.
	owner := w.awaitOwner()
	colony.machines = slices.Concat(w.members[owner:], w.members[:owner])
	colony.root = w.members[owner].Mount + "/django"
	colony.restart = func() { w.honeyant(w.members[owner], "service", "handover", colony.root) }
}

// supervisor takes the place of systemd.
const supervisor = `trap 'kill $!; wait; exit' TERM; while :; do "$@" & wait; sleep 0.5 & wait; done`

// awaitOwner returns the index of the machine that runs the only service, once another stands by.
func (w *world) awaitOwner() (owner int) {
	w.Until(stateLimit, "the service and a standby", func() bool {
		owner = slices.IndexFunc(w.members, func(m *localcluster.Machine) bool {
			var all []api.ServiceStatus
			err := api.NewClient(m.Dir).Call(w.t.Context(), "service.ls", nil, &all)
			return err == nil && len(all) == 1 && all[0].Here && len(all[0].Standby) > 0
		})
		return owner >= 0
	})
	return owner
}

func djangoLife(v *visitor) {
	manage := strings.Join(v.pythonLine("manage.py"), " ")
	v.administer(manage + " migrate")
	v.administer(fmt.Sprintf("DJANGO_SUPERUSER_PASSWORD=%s %s createsuperuser --noinput --username %s --email %s", password, manage, user, email))

	seen := "at https://django.test/ for " + addressOf(v.plain) + "."
	v.everywhere(get("/"), 200, "version 1 "+seen)
	v.everywhere(get("/").with("X-Forwarded-For", "192.0.2.1").with("X-Forwarded-Proto", "http"), 200, seen)
	v.page(get("/admin"), 301)
	v.page(get("/admin/"), 302)
	v.page(get("/hive/settings.py"), 404)

	// Over HTTPS, Django wants a Referer with the site's scheme and name.
	const login, csrf = "/admin/login/?next=/admin/", `name="csrfmiddlewaretoken" value="(\w+)"`
	referer := "https://" + v.host + "/"
	page := v.page(get(login), 200, "Django administration")
	fields := form{"username": user, "password": password, "csrfmiddlewaretoken": v.find(page, csrf)}
	v.page(post(login, fields), 403, "Referer")
	v.page(post(login, fields).with("Referer", referer), 302)
	v.everywhere(get("/admin/auth/user/"), 200, email)

	page = v.page(get("/admin/auth/group/add/"), 200, "Add group")
	fields = form{"csrfmiddlewaretoken": v.find(page, csrf), "name": "Workers"}
	v.page(post("/admin/auth/group/add/", fields).with("Referer", referer), 302)
	var stored []file
	for _, f := range uploads() {
		if f.pace == withoutLength { // Django reads no such body
			continue
		}
		v.page(postFile("/files/"+f.name, fields, "file", f).with("Referer", referer), 201, f.name)
		stored = append(stored, f)
	}

	v.administer("sed -i 's/version 1/version two/' hive/urls.py")
	v.restart()
	for range members {
		v.await("the new version", func() bool { return strings.Contains(v.send(get("/")).body, "version two") })
	}
	v.everywhere(get("/"), 200, "version two "+seen)
	v.everywhere(get("/admin/auth/group/"), 200, "Workers")
	for _, f := range stored {
		v.download("/files/"+f.name, f.content)
	}
	v.forget()
	v.page(get("/files/large.png"), 302)
}
