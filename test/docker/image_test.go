package docker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/engine"
)

const (
	password = "choose-your-own"
	s3       = "curl -fsS --aws-sigv4 aws:amz:any:s3 -H x-amz-content-sha256:UNSIGNED-PAYLOAD -u admin:" + password + " "
	drive    = "curl -fsS -u admin:" + password + " "
	inside   = "docker-compose exec -T honeyant honeyant "
)

// boxes is three machines that have only an engine, the image and the manual's Compose file.
type boxes struct {
	site
	archive string
	token   string
}

func TestImage(t *testing.T) {
	built := os.Getenv("HONEYANT_TEST_IMAGE")
	if built == "" {
		t.Skip("runs the image: run make suite NAME=container")
	}
	root, group := engine.Root(t, "container"), engine.Group(t)
	c := localcluster.New(t, localcluster.Options{Namespaces: true})
	var all []*machine
	for _, base := range c.Machines {
		m := boot(base, root, group)
		m.do("cp", filepath.Join(built, "compose.yaml"), "/run/app")
		all = append(all, m)
	}
	t.Cleanup(func() {
		for _, m := range all {
			if t.Failed() {
				log, _ := m.shell("timeout 20 docker-compose logs --no-color --tail 25")
				t.Logf("containers of %s:\n%s", m.Name, log)
			}
			m.Kill() // with its engine and containers
		}
	})
	b := &boxes{site: site{colony: c, one: all[0], two: all[1], three: all[2]}, archive: filepath.Join(built, "honeyant-image-"+runtime.GOARCH+".tar")}
	for _, m := range all {
		m.awaitEngine()
		m.docker("load -i " + b.archive)
	}
	for _, part := range []struct {
		name string
		run  func()
	}{
		{"refusals", b.refusals}, {"one machine", b.alone}, {"upgrade alone", func() { b.upgrade(b.one) }},
		{"applications", b.applications}, {"wrong settings", b.wrongSettings},
		{"three machines", b.join}, {"key", b.key}, {"upgrade", func() { b.upgrade(b.two) }}, {"down and up", b.downAndUp},
		{"secrets", b.secrets}, {"failure", b.failure}, {"few privileges", b.fewPrivileges},
	} {
		if !t.Run(part.name, func(t *testing.T) { b.T, c.T = t, t; part.run() }) {
			break
		}
	}
	c.T = t
}

// boot starts a machine that has only an engine and Compose. Its /srv, and /run/app for the Compose
// file, outlast it.
func boot(base *localcluster.Machine, root, group string) *machine {
	m := newMachine(base, root, group)
	m.do("sh", "-ec", `mkdir -p "$0-srv" "$0-app" /run/app
		mount --bind "$0-app" /run/app; mount --bind "$0-srv" /srv; mount --make-private /srv; mount --make-shared /srv`, m.Dir)
	if composePlugin != "" { // --compatibility keeps the names of the containers
		m.addComposePlugin()
		m.do("sh", "-ec", `mkdir /run/bin; cd /run/bin; echo 'exec docker compose --compatibility "$@"' >docker-compose; chmod +x *`)
	}
	m.launchEngine()
	return m
}

// shell runs a script beside the Compose file.
func (m *machine) shell(script string) (string, error) {
	return m.try("sh", "-ec", "cd /run/app\n"+script)
}

func (b *boxes) sh(m *machine, script string) string {
	b.Helper()
	return m.do("sh", "-ec", "cd /run/app\n"+script)
}

// await repeats a script until it succeeds and prints want.
func (b *boxes) await(m *machine, script, want string) {
	b.Helper()
	b.colony.Until(limit, fmt.Sprintf("%q from %s on %s", want, script, m.Name), func() bool {
		out, err := m.shell(script)
		return err == nil && strings.Contains(out, want)
	})
}

func (b *boxes) fails(m *machine, script string, wants ...string) {
	b.Helper()
	out, err := m.shell(script)
	for _, want := range wants {
		if err == nil || !strings.Contains(out, want) {
			b.Errorf("%s: %v: %s; want an error with %q", script, err, out, want)
		}
	}
}

// up starts a machine with these settings.
func (b *boxes) up(m *machine, settings string) {
	b.Helper()
	b.sh(m, "printf 'HONEYANT_%s\\n' PASSWORD="+password+" MEMORY=96MiB CAPACITY=1GiB "+settings+" >.env; docker-compose up -d")
}

func (b *boxes) refusals() {
	const run = "docker run --rm --network host -e HONEYANT_MOUNT=/srv/colony "
	b.fails(b.one, run+"localhost/honeyant", "is no volume", "/dev/fuse", "SYS_ADMIN")
	b.fails(b.one, run+"localhost/honeyant doctor", "is no volume", "/dev/fuse", "/srv:/srv:rshared", "PID namespace", "LINUX_IMMUTABLE", "/sys is read-only", "lose their open files", "docker.sock")
	b.fails(b.one, "docker run --rm --network none localhost/honeyant doctor", "the container's own network")
	b.fails(b.one, run+"-v honeyant:/var/lib/honeyant -e HONEYANT_HOLDER=yes localhost/honeyant", "must share the mount")
	b.fails(b.one, "echo HONEYANT_JION=n2 >.env; docker-compose run --rm honeyant || { echo exit $?; false; }", "did you mean HONEYANT_JOIN", "HONEYANT_PASSWORD: ", "exit 2")
	b.fails(b.one, "echo HONEYANT_PASSWORD="+password+" >.env; HONEYANT_SITE=:80808 docker-compose run --rm honeyant", "HONEYANT_SITE: ")
	b.want("what was stored", b.sh(b.one, "ls -A $(docker volume inspect -f {{.Mountpoint}} honeyant)"), "")
}

func (b *boxes) alone() {
	b.up(b.one, "")
	b.await(b.one, "docker inspect -f '<{{.State.Health.Status}}>' app_honeyant_1", "<healthy>")
	b.sh(b.one, "mountpoint /srv/colony")
	b.await(b.one, s3+"-X PUT localhost:8080/photos", "")
	b.sh(b.one, s3+"-X PUT --data-binary 'by S3' localhost:8080/photos/a; echo by the mount >/srv/colony/photos/b; echo by the drive | "+drive+"-T - localhost:8080/photos/c")
	b.want("the host", b.sh(b.one, "cat /srv/colony/photos/a /srv/colony/photos/c"), "by S3by the drive")
	b.want("S3", b.sh(b.one, s3+"localhost:8080/photos/b"), "by the mount")
	b.want("the drive", b.sh(b.one, drive+"localhost:8080/photos/a"), "by S3")
	b.fails(b.one, "curl -fsS localhost:8080/photos/a", "401")
	b.want("whether the program is unlocked", b.sh(b.one, inside+"doctor | grep -c IPC_LOCK || true"), "0")
	b.want("what doctor misses", b.sh(b.one, inside+"doctor | grep container:"), "note  container: /sys is read-only, so the kernel reads ahead only 128 KiB")
	b.sh(b.one, inside+"gateway add --site :8081 --root /srv/colony/photos --publish .")
}

func (b *boxes) join() {
	var reply struct{ Join api.Join }
	b.colony.Must(json.Unmarshal([]byte(b.sh(b.one, inside+"token create --json")), &reply))
	b.token = reply.Join.Token
	b.one.Cut(true)
	b.up(b.two, "JOIN="+reply.Join.Address+" TOKEN="+b.token)
	b.await(b.two, "docker logs app_honeyant_1", "does not answer")
	b.one.Cut(false)
	b.sh(b.three, "touch .env; docker-compose run --rm -T honeyant key create /run/honeyant/key")
	b.up(b.three, "JOIN="+reply.Join.Address+" TOKEN="+b.token+" SITE=:8080,localhost:8443 KEY_FILE=/run/honeyant/key")
	b.await(b.two, s3+"localhost:8080/photos/a", "by S3")
	b.await(b.three, drive+"--cacert /srv/colony/.honeyant/gateway/pki/authorities/local/root.crt https://localhost:8443/photos/a", "by S3")
	b.awaitHealth()
}

// key starts the encrypted machine without its key.
func (b *boxes) key() {
	b.await(b.three, inside+"status --json || true", `"encryption": "on"`)
	b.sh(b.three, "mv /run/honeyant/key /run/aside; docker-compose restart -t 90 honeyant")
	b.await(b.two, inside+"status || true", "n3 waits for its key")
	b.sh(b.three, "mv /run/aside /run/honeyant/key")
	b.await(b.three, s3+"localhost:8080/photos/a", "by S3")
	b.awaitHealth()
}

func (b *boxes) awaitHealth() {
	b.Helper()
	b.colony.Until(limit, "a healthy colony of three", func() bool {
		var s api.Status
		out, _ := b.two.shell("docker exec app_honeyant_1 honeyant status --json; sleep 1")
		_ = json.Unmarshal([]byte(out), &s) // then it is not healthy
		return s.Health == "ok" && strings.Count(out, `"role": "voter"`) == 3
	})
}

// counter writes numbers through one descriptor, under a lock and without fsync.
const counter = `exec 3>/srv/colony/numbers; flock 3; n=0
until [ -e /run/enough ]; do n=$((n+1)); echo $n >&3; sleep 0.05; done; echo $n >/run/counted`

// upgrade replaces the first machine's container under a writer. The witness tries its lock.
func (b *boxes) upgrade(witness *machine) {
	m := b.one
	writer := m.Spawn(m.command(context.Background(), "sh", "-ec", counter), m.Log)
	b.await(m, "cat /srv/colony/numbers", "3")
	before := m.docker("inspect -f {{.Image}} app_honeyant_1")
	b.sh(m, "docker commit -c 'LABEL version=next' $(docker create localhost/honeyant) localhost/honeyant; docker-compose up -d")
	if m.docker("inspect -f {{.Image}} app_honeyant_1") == before {
		b.Fatal("the container was not replaced")
	}
	b.await(m, s3+"localhost:8080/photos/a", "by S3")
	b.want("the added site", b.sh(m, "curl -fsS localhost:8081/a"), "by S3")
	b.want("the lock", b.sh(witness, "flock -n /srv/colony/numbers echo free || echo held"), "held")
	b.sh(m, "touch /run/enough")
	if !writer.Exited(limit) || !m.has("/run/counted") {
		b.Fatal("the writer got an error")
	}
	b.sh(m, "seq $(cat /run/counted) | cmp - /srv/colony/numbers; rm /srv/colony/numbers /run/enough /run/counted")
}

func (b *boxes) downAndUp() {
	// The file stays open, so nothing but the daemon's end flushes it.
	b.one.Spawn(b.one.command(context.Background(), "sh", "-ec", "exec >/srv/colony/last; echo unsynced; exec sleep infinity"), b.one.Log)
	b.await(b.one, "test -s /srv/colony/last", "")
	b.sh(b.one, "docker-compose down")
	b.fails(b.one, "ls /srv/colony", "not connected")
	b.want("the last write", b.sh(b.two, "cat /srv/colony/last"), "unsynced")
	b.sh(b.one, "docker-compose up -d")
	b.await(b.one, s3+"localhost:8080/photos/a", "by S3")
	b.awaitHealth()
}

func (b *boxes) secrets() {
	for _, m := range []*machine{b.one, b.two, b.three} {
		b.fails(m, "curl -fsS -u nobody:"+password+" localhost:8080/", "401")
		out := b.sh(m, "docker logs app_honeyant_1; docker logs app_holder_1; docker image inspect localhost/honeyant")
		if !strings.Contains(out, "the gateway serves") || strings.Contains(out, password) || strings.Contains(out, "hat1-") {
			b.Errorf("%s logs a secret, or nothing:\n%s", m.Name, out)
		}
	}
	// An export has the image's files and all that the container wrote outside its volumes.
	b.want("what the container's files have", b.sh(b.two, "docker export app_honeyant_1 | grep -aoF -e "+password+" -e "+b.token+" -e 'BEGIN CERTIFICATE' | sort -u"), "BEGIN CERTIFICATE")
}

func (b *boxes) failure() {
	b.one.Cut(true)
	b.one.Kill()
	b.await(b.two, s3+"-X PUT --data-binary later localhost:8080/photos/d", "")
	b.want("the survivor", b.sh(b.three, "cd /srv/colony; cat photos/a photos/d last"), "by S3laterunsynced")

	b.sh(b.three, inside+"umount /srv/colony; docker-compose down --volumes; rmdir /srv/colony")
}

// fewPrivileges tries two rows of the manual's table, on the machine that has left.
func (b *boxes) fewPrivileges() {
	m := b.three
	run := "docker run -d --name few --network host -v few:/var/lib/honeyant -e HONEYANT_ADVERTISE=" + m.Address + " -e HONEYANT_MEMORY=96MiB "
	b.sh(m, run+"--cap-drop ALL localhost/honeyant")
	b.await(m, "docker exec few honeyant status --json || true", `"role": "voter"`)
	b.await(m, "docker exec few honeyant doctor || true", "IPC_LOCK")
	run += "--device /dev/fuse --cap-add SYS_ADMIN --cap-add DAC_READ_SEARCH --security-opt apparmor=unconfined -v /srv:/srv:rshared " +
		"-e HONEYANT_MOUNT=/srv/colony -e HONEYANT_SITE=:8080 -e HONEYANT_USER=admin -e HONEYANT_PASSWORD=" + password + " localhost/honeyant"
	const replace = "docker stop -t 90 few; docker rm few; "
	b.sh(m, replace+run)
	b.await(m, s3+"-X PUT localhost:8080/few", "")
	b.sh(m, "head -c 1M /dev/urandom | tee /run/sent >/srv/colony/few/f; "+replace+run)
	b.await(m, s3+"localhost:8080/few/f | cmp - /run/sent", "")
}
