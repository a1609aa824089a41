// This round replaces a lone Dockerfile's container beside the old one, by default and on request.

package systemd_test

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// statelessDockerfile leaves the volume of its base image behind. Its server starts slowly.
const statelessDockerfile = `FROM %s AS base
FROM scratch
COPY --from=base /bin /bin
COPY . /app
RUN mkdir /www; cat /proc/sys/kernel/random/uuid >/www/build; sh /app/build
EXPOSE 8080
STOPSIGNAL SIGKILL
CMD ["sh", "-c", "sleep 3; cp /app/version /www/index.html && exec httpd -f -p $PORT -h /www"]
`

const quickSite = "quick.test/"

// unnoticed runs a script while a visitor must get one of some pages, each before the server could
// have started.
func (w *week) unnoticed(script string, pages ...string) {
	w.t.Helper()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.does(script)
	}()
	for {
		began := time.Now()
		page, _ := w.fetch(quickSite)
		if took := time.Since(began); !slices.Contains(pages, page) || took >= 3*time.Second {
			w.t.Errorf("during %s, a visitor gets %q after %s", script, page, took)
		}
		select {
		case <-ended:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// hasContainers waits until the machines have so many, also stopped ones, and all of one build.
func (w *week) hasContainers(want int) {
	w.t.Helper()
	w.world.await(fmt.Sprint(want, " containers"), func() error {
		var builds []string
		for _, c := range w.machines[:3] {
			said, _ := c.typed("for c in $(docker ps -aq --filter name=honeyant-quick); do docker exec $c cat /www/build 2>/dev/null || echo stopped; done")
			builds = append(builds, strings.Fields(said)...)
		}
		if len(builds) != want || len(slices.Compact(slices.Clone(builds))) > 1 {
			return fmt.Errorf("they have the builds %q", builds)
		}
		return nil
	})
}

func (w *week) runImageInCopies() {
	dockerfile := fmt.Sprintf(statelessDockerfile, w.image)
	w.save("quick/Dockerfile", dockerfile)
	w.save("quick/build", "true")
	w.save("quick/version", "v1")
	w.does("honeyant deploy quick --site quick.test --internal")
	firstBuild := w.page(quickSite + "build")

	w.save("quick/version", "v2")
	w.unnoticed("honeyant deploy quick", "v1", "v2")
	w.shows(quickSite, "v2")
	w.save("quick/build", "echo the compiler says $((6 * 7)); false")
	w.unnoticed("honeyant deploy quick 2>&1 | grep 'the compiler says 42'", "v2")
	w.save("quick/build", "rm /app/version")
	w.unnoticed("! honeyant deploy quick", "v2")
	w.unnoticed("honeyant app rollback quick --to 1", "v2", "v1")
	w.shows(quickSite+"build", firstBuild)
	w.hasContainers(1)

	w.save("quick/build", "true")
	w.keepDatabaseOfCopy()

	w.save("quick/Dockerfile", dockerfile+"VOLUME /www/up\n")
	w.save("quick/version", "v3")
	if said, succeeded := w.tries("honeyant deploy quick --copies all"); succeeded || !strings.Contains(said, "database") {
		w.t.Errorf("with a database in a volume, it says:\n%s", said)
	}
	w.does("honeyant app exec quick -- rm /www/db/shop.db; honeyant deploy quick --copies all --migrate 'touch /www/up/migrated'")
	w.hasContainers(3)
	w.does("honeyant app exec quick -- sh -c 'ls /www/up/migrated && echo shared >/www/up/file'")
	w.save("quick/version", "v4")
	w.unnoticed("honeyant deploy quick --migrate ''", "v3", "v4")
	w.hasContainers(3)
	for range 3 {
		w.shows(quickSite+"up/file", "shared\n")
	}
	w.does("honeyant app rm quick")
	w.hasContainers(0)
}

// keepDatabaseOfCopy writes one outside any volume, which must outlast a crash and a deploy.
func (w *week) keepDatabaseOfCopy() {
	rows := ("SQLite format 3\x00rows" + strings.Repeat("\x00", 512))[:512]
	w.does(`honeyant app exec quick -- sh -c 'mkdir /www/db; printf "SQLite format 3\000rows" | dd conv=sync >/www/db/shop.db'`)
	if said, succeeded := w.tries("honeyant deploy quick"); succeeded || !strings.Contains(said, "--move-in") {
		w.t.Errorf("with a database in its container, a deploy says:\n%s", said)
	}
	for _, c := range w.machines[:3] {
		c.mustType("systemctl restart $(systemctl list-units --plain --no-legend 'honeyant-service-*quick*' | cut -d' ' -f1)")
	}
	w.shows(quickSite+"db/shop.db", rows)
	w.does("honeyant service data /srv/colony/apps/quick --move-in; honeyant deploy quick")
	w.shows(quickSite, "v2")
	w.shows(quickSite+"db/shop.db", rows)
	w.hasContainers(1)
}
