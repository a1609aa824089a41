// This test follows the recipe for Django in doc/guides/frameworks.md, on a project from
// `startproject`. It adds only --internal to the page's commands.

package systemd_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/shown"
)

// djangoViews has a write that takes long enough for a deploy to begin meanwhile.
const djangoViews = `
import time
from django.contrib.auth.models import Group
from django.http import HttpResponse
from django.shortcuts import render

def slow(request):
    open("began", "w").close()
    time.sleep(12)
    return HttpResponse(Group.objects.create(name="slow").name)

urlpatterns += [path("", lambda request: render(request, "front.html")), path("slow", slow)]
`

const djangoWorker = `
import time
from django.contrib.auth.models import Group
from django.core.management.base import BaseCommand

class Command(BaseCommand):
    def handle(self, **options):
        print("the worker sees", Group.objects.count(), "groups")
        time.sleep(3600)
`

func djangoRecipe(t *testing.T) (install, settings, procfile string, deploy []shownRun) {
	t.Helper()
	page, err := os.ReadFile("../../doc/guides/frameworks.md")
	check(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Django\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := shown.Blocks(section)
	if len(blocks) != 4 {
		t.Fatalf("the recipe has %d blocks, and the test takes 4", len(blocks))
	}
	return blocks[0].Script(), blocks[1].Script(), blocks[2].Script(), shownRuns(string(blocks[3]))
}

func TestDeploysOfDjango(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "deploys" {
		t.Skip("installs Django on a machine: run make suite NAME=deploys")
	}
	install, settings, procfile, deploy := djangoRecipe(t)
	packages := repository(t, strings.Fields(install)[2:]...)
	s := &site{fleet: newFleet(t, 1)}
	s.addForServices()
	c := s.machines[0]
	c.useRepository(packages)
	c.mustType("apt-get update; " + strings.Replace(install, "install", "install -y", 1))
	s.shell("honeyant up --capacity 1GiB --allow sites,services " + s.hosts[0])
	says := func(script string, wanted ...string) string {
		t.Helper()
		out, err := c.typed("cd /opt; " + script)
		for _, want := range wanted {
			if !strings.Contains(out, want) {
				t.Fatalf("%s: %v; want %q in:\n%s", script, err, want, out)
			}
		}
		return out
	}
	const visit = "curl -sSk -m 70 --resolve shop.example.org:443:127.0.0.1 https://shop.example.org"

	c.mustType("cd /opt; django-admin startproject shop")
	c.write("/opt/settings", settings+`INSTALLED_APPS.append("shop")`+"\n")
	c.write("/opt/views", djangoViews)
	c.mustType("cd /opt; cat settings >>shop/shop/settings.py; cat views >>shop/shop/urls.py")
	c.write("/opt/shop/Procfile", procfile)
	c.write("/opt/shop/shop/management/commands/work.py", djangoWorker)
	c.write("/opt/shop/shop/templates/front.html", "first page")
	says(deploy[0].command)
	deploy[1].compare(t, toPage.Replace(says(deploy[1].command+" --internal", "Applying auth.0001_initial", "is live")))
	says(visit, "first page")
	says(visit+"/static/admin/css/base.css", "font-family")
	says("honeyant app exec shop -- python3 manage.py showmigrations", "[X] 0001_initial")

	c.write("/opt/shop/shop/templates/front.html", "second page")
	says(visit+"/slow -w ' gets %{http_code}' & until [ -e /srv/colony/apps/shop/began ]; do sleep 0.1; done; honeyant deploy shop; wait",
		"slow gets 200", "is live")
	c.until(time.Minute, "the worker of the second release", func() bool {
		log, _ := c.typed("honeyant app logs shop") // it is asked again
		return strings.Contains(log, "the worker sees 1 groups")
	})

	c.write("/opt/shop/shop/templates/front.html", "{% if %}")
	says("honeyant deploy shop", "TemplateSyntaxError", "is live again")
	says(visit, "second page")
}
