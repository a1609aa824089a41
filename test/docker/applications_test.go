package docker_test

import (
	"fmt"

	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

// saver counts its starts. It saves later than the engine kills the holder, which is after 10 s.
const saver = `trap 'sleep 12; echo saved >>/d/log; exit' TERM; echo started >>/d/log; while :; do sleep 1; done`

const idler = `trap exit TERM; while :; do sleep 1; done`

// applications takes containers that bind the colony through a restart of the engine, and through
// the end of the mount.
func (b *boxes) applications() {
	m := b.one
	m.docker("import", engine.Image(b.T, engine.Root(b.T, "container"), ""), "box")
	b.sh(m, "cd /srv/colony; mkdir saver gone")
	m.docker("run -d --name saver --restart unless-stopped --stop-timeout 60 -v /srv/colony/saver:/d", saver)
	m.docker("run -d --name whole --restart always -v /srv/colony:/d", idler)
	m.docker("run -d --name gone --restart always -v /srv/colony/gone:/d", idler)
	m.docker("run -d --name resting --restart unless-stopped -v /srv/colony/saver:/d", idler)
	b.await(m, "cat /srv/colony/saver/log", "started")
	b.sh(m, "docker stop resting; rmdir /srv/colony/gone")

	m.stopEngine()
	m.launchEngine()
	m.awaitEngine()
	b.await(m, "cat /srv/colony/saver/log", "started\nsaved\nstarted")
	b.await(m, "docker exec whole cat /d/saver/log", "saved")
	b.await(m, inside+"status || true", "/srv/colony/gone does not exist")
	b.want("what runs", m.docker("inspect -f {{.State.Running}} gone resting"), "false\nfalse")
	b.sh(m, "test ! -e /srv/colony/gone; docker rm -f gone resting saver")

	m.docker("run -d --name once -v /srv/colony/saver:/d", idler)
	b.sh(m, "docker kill app_holder_1 app_honeyant_1; docker-compose up -d")
	b.await(m, inside+"status || true", "docker restart once")
	b.await(m, "docker exec whole cat /d/saver/log", "saved")
	b.sh(m, "docker restart once")
	b.await(m, inside+"status", "Everything works")
	b.sh(m, "docker rm -f once")
}

// wrongSettings leaves an application running, on the mount that it has.
func (b *boxes) wrongSettings() {
	m := b.one
	const started = "inspect -f {{.State.StartedAt}} whole"
	before := m.docker(started)
	b.up(m, fmt.Sprint("PASSWORD=short COPIES=3 TOKEN=", cluster.NewToken([32]byte{})))
	for _, warning := range []string{"HONEYANT_PASSWORD: ", "HONEYANT_COPIES: ", "another colony"} {
		b.await(m, inside+"status", warning)
	}
	b.await(m, s3+"localhost:8080/photos/a", "by S3")
	b.want("the application's file", m.docker("exec whole cat /d/photos/a"), "by S3")
	b.want("the application's start", m.docker(started), before)
	b.want("whether the daemon has waited for it", b.sh(m, "docker stop -t 90 app_honeyant_1 >/dev/null; docker logs app_honeyant_1 2>&1 | grep -c 'other containers' || true"), "0")
	b.sh(m, "docker rm -f whole")
	b.up(m, "")
	b.await(m, s3+"localhost:8080/photos/a", "by S3")
}
