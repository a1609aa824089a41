package applications_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"syscall"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// side is one of an application's two installations.
type side struct {
	*world
	name     string
	host     string
	root     string                  // as the first machine sees it
	machines []*localcluster.Machine // they get the requests in turn
	samples  []string                // of the files that it came with
	restart  func()                  // makes a service run its new code
}

// layOut gives both sides the same files.
func (w *world) layOut(app application) (apache, colony *side) {
	host := app.name + ".test"
	local := filepath.Join(w.Dir, "www", app.name)
	first := w.members[0]
	w.Must(os.MkdirAll(local, 0o755))
	w.shell(w.plain, local, app.layout)
	w.shell(w.plain, local, "chown -R "+webUser+": .")
	w.shell(first, first.Mount, "cp -a "+local+" .")

	samples, err := sampleFiles(local)
	w.Must(err)
	apache = &side{world: w, name: "apache", host: host, root: local, samples: samples}
	apache.machines = []*localcluster.Machine{w.plain}
	colony = &side{world: w, name: "colony", host: host, root: filepath.Join(first.Mount, app.name), samples: samples}
	colony.machines = w.members
	return apache, colony
}

// administer runs a script in the application's directory, as the web server's user.
func (s *side) administer(script string) string {
	s.t.Helper()
	const asWebUser = "runuser -u " + webUser + " -- bash -eo pipefail <<'END'\n"
	return s.shell(s.machines[0], s.root, asWebUser+script+"\nEND")
}

func (s *side) read(name string) []byte {
	s.t.Helper()
	content, err := os.ReadFile(filepath.Join(s.root, name))
	s.Must(err)
	return content
}

// overwrite keeps the file's owner.
func (s *side) overwrite(name, content string) {
	s.t.Helper()
	s.Must(os.WriteFile(filepath.Join(s.root, name), []byte(content), 0o644))
}

// dial connects from the plain machine to m. A gateway refuses visitors while its probes fail and
// another's do not, as just after an installation. So it tries until ctx ends.
func (s *side) dial(ctx context.Context, m *localcluster.Machine) (net.Conn, error) {
	for {
		conn, err := localcluster.Dialer{From: s.plain}.DialContext(ctx, "tcp", addressOf(m)+":443")
		if !errors.Is(err, syscall.ECONNREFUSED) || wait.For(ctx, pollPause) != nil {
			return conn, err
		}
	}
}

// tlsConfig accepts any certificate: test/gateway checks those.
func (s *side) tlsConfig() *tls.Config {
	return &tls.Config{ServerName: s.host, InsecureSkipVerify: true}
}

func (s *side) shakesHands(m *localcluster.Machine) bool {
	ctx, cancel := context.WithTimeout(s.t.Context(), answerLimit)
	defer cancel()
	conn, err := s.dial(ctx, m)
	if err != nil {
		return false
	}
	defer conn.Close()
	return tls.Client(conn, s.tlsConfig()).HandshakeContext(ctx) == nil
}

// transport leads to m. The second gateway is asked in HTTP/1.1, the others in HTTP/2.
func (s *side) transport(m *localcluster.Machine) *http.Transport {
	return &http.Transport{
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return s.dial(ctx, m) },
		TLSClientConfig:   s.tlsConfig(),
		ForceAttemptHTTP2: m != s.members[1],
		DisableKeepAlives: true,
	}
}
