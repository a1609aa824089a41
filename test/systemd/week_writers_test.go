// This file tests a directory with two writers: the live application, and a developer who runs it
// at home and deploys from there or from a clean clone. All confirmed data must stay, and none of
// the developer's may arrive.

package systemd_test

import (
	"fmt"
	"slices"
	"strings"
)

// shopServer keeps its connections open, and ends at a signal without closing them, as servers do.
// Given a word, it only stores that, as a local test would.
const shopServer = `import http.server, os, sqlite3, sys, version
databases = [sqlite3.connect(mode + ".db", isolation_level=None) for mode in "wal delete truncate persist".split()]
for db, mode in zip(databases, "wal delete truncate persist".split()):
    db.execute("pragma journal_mode=" + mode)
    db.execute("create table if not exists orders (what)")
def store(what):
    for db in databases:
        db.execute("insert into orders values (?)", (what,))
    for name in "uploads/" + what, "cache/last":
        os.makedirs(os.path.dirname(name), exist_ok=True)
        with open(name, "w") as f:
            f.write(what); f.flush(); os.fsync(f.fileno())
def listed(name):
    return os.listdir(name) if os.path.isdir(name) else []
if sys.argv[1:] == ["schema"]:
    for db in databases: db.close()
    sys.exit()
if sys.argv[1:]:
    store(sys.argv[1]); os._exit(0)
class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path.startswith("/buy/"):
            store(self.path[5:])
        lists = [[what for what, in db.execute("select what from orders")] for db in databases] + [listed("uploads"), listed("photos")]
        self.send_response(200); self.end_headers()
        self.wfile.write("\n".join([version.NAME] + [" ".join(sorted(all)) for all in lists]).encode())
    do_HEAD = do_GET
    def log_message(*_): pass
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Shop).serve_forever()
`

// writers is the shop, and what the visitor knows of it.
type writers struct {
	*week
	edits     int
	live      string   // the version
	earlier   []string // those that rollbacks lead to, the next one last
	confirmed []string
}

func (w *week) twoWriters() {
	s := &writers{week: w}
	w.save("shop/server.py", shopServer)
	w.save("shop/.gitignore", "*.db\n*.db-*\n__pycache__/\nuploads/\nphotos/\ncache/\n")
	for _, name := range []string{"photos/a", "photos/b", "uploads/moved-in"} {
		w.save("shop/"+name, name)
	}
	w.does("git init -q shop")
	s.edit()
	w.does("cd shop; python3 server.py schema")
	flags := w.ifKnown("--data", "uploads") + w.ifKnown("--exclude", "cache/")
	flags += w.ifKnown("--include", "photos") + w.ifKnown("--include", "'*.db'")
	s.deploy("shop --site shop.test --internal --port 8080" + flags + " -- python3 server.py")
	s.judge("the first deploy")
	steps := []struct {
		name string
		take func()
	}{
		{"a deploy after a local test", s.deployFromHome},
		{"a deploy from a clean clone", s.deployFromClone},
		{"a rollback", s.rollBack},
		{"a bad release", s.deployBadRelease},
		{"a kill of the program", s.killProgram},
		{"a colleague's deploy after a local test", s.deployAsColleague},
	}
	order := w.dice.Perm(2)
	for range *weekSteps {
		order = append(order, w.dice.IntN(len(steps)))
	}
	for _, i := range order {
		s.buy()
		steps[i].take()
		s.judge(steps[i].name)
	}
	w.does("honeyant app rm shop")
}

func (s *writers) version() string { return fmt.Sprint("v", s.edits) }

func (s *writers) edit() {
	s.edits++
	s.save("shop/version.py", fmt.Sprintf("NAME = %q\n", s.version()))
	s.does("cd shop; git add .; git commit -qm " + s.version())
}

func (s *writers) deploy(arguments string) {
	s.does("honeyant deploy " + arguments)
	if s.live != "" {
		s.earlier = append(s.earlier, s.live)
	}
	s.live = s.version()
}

func (s *writers) deployFromHome() {
	s.edit()
	s.does("cd shop; python3 server.py laptop")
	s.deploy("shop --name shop")
}

func (s *writers) clone() {
	s.edit()
	s.does("rm -rf ci; git clone -q shop ci/shop")
}

func (s *writers) deployFromClone() {
	s.clone()
	s.deploy("ci/shop --name shop")
}

func (s *writers) deployAsColleague() {
	s.clone()
	s.does("cd ci/shop; python3 server.py colleague")
	s.deploy("ci/shop --name shop")
}

func (s *writers) rollBack() {
	last := len(s.earlier) - 1
	if last < 0 {
		s.does("! honeyant app rollback shop")
		return
	}
	s.does("honeyant app rollback shop")
	s.live, s.earlier = s.earlier[last], s.earlier[:last]
}

func (s *writers) deployBadRelease() {
	s.clone()
	s.save("ci/shop/version.py", "raise SystemExit(1)")
	if _, live := s.tries("honeyant deploy ci/shop --name shop"); live {
		s.t.Error("a release that exits is live")
	}
}

func (s *writers) killProgram() {
	s.machines[s.owner("shop")].mustType(`kill -9 $(ss -Hltnp 'src 127.0.0.1:8080' | grep -o 'pid=[0-9]*' | cut -c5-)`)
}

func (s *writers) buy() {
	for range 3 {
		what := fmt.Sprintf("order%03d", len(s.confirmed))
		s.page("shop.test/")
		if _, ok := s.fetch("shop.test/buy/" + what); !ok {
			s.t.Fatalf("the shop does not take %s", what)
		}
		s.confirmed = append(s.confirmed, what)
	}
}

func (s *writers) judge(after string) {
	s.t.Helper()
	orders := strings.Join(s.confirmed, " ")
	uploads := strings.Join(slices.Concat([]string{"moved-in"}, s.confirmed), " ")
	want := strings.Join([]string{s.live, orders, orders, orders, orders, uploads, "a b"}, "\n")
	if got := s.page("shop.test/"); got != want {
		s.t.Errorf("after %s, the version, four databases, the uploads and the photos are\n%s\nand not\n%s", after, got, want)
	}
}
