// This file has what TestFrameworks adds to each framework's new project: a page and a script with
// the commit's mark, and a secret that goes through the build where the framework has such a step.

package systemd_test

import (
	"errors"
	"strings"
	"sync"
)

// shownSecret is the variable that the pages show. Next.js writes one of this name into scripts.
const shownSecret = "NEXT_PUBLIC_SECRET"

type framework struct {
	name     string
	heading  string            // of its section
	debian   []string          // the packages that its deploy may install
	offline  string            // points a machine's package manager at /opt/packages
	appendTo []string          // the files that get the section's first blocks
	edits    string            // a script that changes the new project once
	files    map[string]string // of each commit; MARK stands for its mark

	unbuildable map[string]string // takes the place of one of those
	buildError  string            // what the build prints then
	more        func(*shop)       // checks what only this recipe says
}

var frameworks = []framework{django, nextJS}

// djangoViews has a write that takes long enough for a deploy to begin meanwhile.
const djangoViews = `import os, time
from django.contrib.auth.models import Group
from django.http import HttpResponse
from django.shortcuts import render
from django.urls import path

def front(request):
    return render(request, "front.html", {"mark": "MARK", "secret": os.environ["` + shownSecret + `"]})

def slow(request):
    open("began", "w").close()
    while not os.path.exists("finish"):
        time.sleep(0.1)
    time.sleep(12)
    return HttpResponse(Group.objects.create(name="slow").name)

urlpatterns = [path("", front), path("slow", slow)]
`

const djangoWorker = `import time
from django.contrib.auth.models import Group
from django.core.management.base import BaseCommand

class Command(BaseCommand):
    def handle(self, **options):
        print("the worker sees", Group.objects.count(), "groups")
        time.sleep(3600)
`

const djangoPage = "shop/templates/front.html"

var django = framework{
	name:     "django",
	heading:  "Django",
	debian:   []string{"postgresql", "python3-venv"},
	offline:  `printf '[global]\nno-index = true\nfind-links = /opt/packages\n' >/etc/pip.conf`,
	appendTo: []string{"requirements.txt", "shop/settings.py"},
	edits:    `echo 'INSTALLED_APPS.append("shop")' >>shop/settings.py`,
	files: map[string]string{
		"gunicorn.conf.py":                 "timeout = 0 # the slow write lasts as long as a build",
		"shop/__init__.py":                 "",
		"shop/urls.py":                     djangoViews,
		"shop/management/commands/work.py": djangoWorker,
		"shop/static/front.js":             "// MARK",
		djangoPage:                         `{% load static %}MARK {{ mark }} {{ secret }} <script src="{% static 'front.js' %}"></script>`,
	},
	unbuildable: map[string]string{"shop/__init__.py": "import a_missing_module"},
	buildError:  "a_missing_module",
	more:        (*shop).checkDjango,
}

func (s *shop) checkDjango() {
	s.live.expect("/static/admin/css/base.css", "font-family")
	s.expectOutput(s.shownCommand("honeyant app exec shop -- python"), "[X] 0001_initial")

	// A write that has begun before the migration must finish, and the next worker must see it.
	s.commit(nil)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { s.live.expect("/slow", "slow") })
	s.machines[0].mustType("until [ -e /srv/colony/apps/shop/began ]; do sleep 0.1; done")
	s.expectOutput(nextDeploy+" 2>&1 | tee said & until grep -qs 'static files copied' said; do sleep 0.1; done\n"+
		"ssh "+s.hosts[0]+" touch /srv/colony/apps/shop/finish; wait", "is live")
	s.awaitLog("the worker sees 1 groups")

	good := edition{s.commits, 1}
	s.commit(map[string]string{djangoPage: "{% if %}"})
	s.expectOutput("! "+nextDeploy, "TemplateSyntaxError", "is live again")
	s.live.await(good)
}

func (s *shop) awaitLog(want string) {
	s.t.Helper()
	s.await("the log", func() error {
		if !strings.Contains(s.shell(s.shownCommand("honeyant app logs")), want) {
			return errors.New("it lacks " + want)
		}
		return nil
	})
}

// nextPage runs in the browser too, so the build writes the secret into the page and a script.
const nextPage = `"use client";
export default function Home() {
  return <p>MARK {process.env.` + shownSecret + `}</p>;
}
`

var nextJS = framework{
	name:    "next",
	heading: "Next.js",
	debian:  []string{"postgresql"},
	offline: `npm config set --global cache=/opt/packages offline=true logs-max=0 audit=false`,
	// The new project's fonts would be downloaded by the build.
	edits: `sed -i 's|/\* config options here \*/|output: "standalone",|' next.config.ts
		sed -i '/next\/font/d; /^const geist/,/^});/d; s/${geist[A-Za-z]*.variable} //g' app/layout.tsx`,
	files:       map[string]string{"app/page.tsx": nextPage},
	unbuildable: map[string]string{"app/page.tsx": `export { default } from "a-missing-module";`},
	buildError:  "a-missing-module",
	more:        func(s *shop) { s.live.expect("/next.svg", "<svg") },
}
