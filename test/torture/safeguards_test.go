package torture

import (
	"encoding/json"
	"flag"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/honeyant/honeyant/provision/localcluster"
)

var onlySafeguards = flag.String("safeguards", "", "safeguards to take out, with commas, or all")

// safeguard is a piece of the product without which a stop of the tour must fail.
type safeguard struct {
	name          string
	file          string
	text, instead string
	stop          string
	finding       string // a regular expression, so that no other failure counts
}

// lostData is how a stop shows that acknowledged data is gone.
const lostData = `lost( or stale)?: |wrong: |cannot be read`

// saysLost is how it shows that the program has told so itself.
const saysLost = `the drill fails|backup restore`

var safeguards = []safeguard{
	{"chunk-fsync", "storage/chunk/commit.go", "return w.store.sync(w.place.seg)", "return nil", "kill-all", lostData},
	{"sync-log-fsync", "storage/chunk/synclog.go", "return l.file.Sync()", "return nil", "kill-all", `lost: .* appends/`},
	{"metadata-fsync", "internal/kv/pebblekv/db.go", "batch.Commit(w)", "batch.Commit(pebble.NoSync)", "kill-all", lostData + "|not whole"},
	{"compaction-fsync", "storage/chunk/compact.go", "if err := c.file.Sync(); err != nil {", "if err := error(nil); err != nil {", "kill-compaction", lostData},
	{"checksum", "storage/chunk/read.go", "if FrameCRC(rec.id, frame, p[:size]) != rec.crcs[frame] {", "if false {", "flip-store", lostData},
	{"fence", "filesystem/fence/fence.go", "return LostLock", "return Clear", "cut", "two owners|lost or stale"},
	{"mirror-is-ahead", "meta/raft/past.go", "if mark.before(answer.end()) || answer.applied > mark.index {", "if mark.before(mark) {", "restore-disk", lostData + "|n2 ended for no reason"},
	{"late-stores", "storage/maintenance/synclog_seal.go", "case len(found.silent) > 0 && !l.givenUp:", "case false:", "promote-late", `lost: .* appends/`},
	{"damaged-log", "storage/maintenance/synclog_seal.go", "r.check(ctx, l, store)", "r.s.o.SyncLogs.Seal(ctx, l.ID, store)", "flip-sync-log", `lost: .* appends/`},
	{"record-of-losses", "storage/maintenance/synclog.go", "op.Lost = &record.Loss{", "_ = &record.Loss{", "flip-sync-logs", `lost: .* appends/`},
	{"far-inherited", "meta/tx_naming.go", "o = ownPolicy{h.then(o)", "h.Far = honeyant.FarPlace{}; o = ownPolicy{h.then(o)", "restore-bucket", lostData + "|" + saysLost},
	{"kept-for-backup", "storage/maintenance/restorable.go", "if !use.Rewritten && !unknown || k.s.o.Points == nil {", "if !use.Rewritten && !unknown || true {", "restore-rewritten", lostData + "|" + saysLost},
}

// takeOut returns the path of the safeguard's file, and its text without the safeguard.
func (g safeguard) takeOut(t *testing.T) (path, text string) {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("..", "..", g.file))
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(path)
	if n := strings.Count(string(source), g.text); err != nil || n != 1 {
		t.Fatalf("%s has %q %d times (%v): change the safeguard %s, and run make suite NAME=safeguards SAFEGUARDS=%[5]s", g.file, g.text, n, err, g.name)
	}
	return path, strings.Replace(string(source), g.text, g.instead, 1)
}

func TestSafeguardsAreInTheSource(t *testing.T) {
	for _, g := range safeguards {
		t.Run(g.name, func(t *testing.T) {
			path, text := g.takeOut(t)
			if _, err := parser.ParseFile(token.NewFileSet(), path, text, 0); err != nil {
				t.Error(err)
			}
			if !slices.ContainsFunc(tour, func(s stop) bool { return s.name() == g.stop }) {
				t.Errorf("the tour has no stop %s", g.stop)
			}
		})
	}
}

// buildWithout compiles the program without the safeguard. The source stays as it is.
func (g safeguard) buildWithout(t *testing.T, dir string) (program string) {
	path, text := g.takeOut(t)
	changed, overlay, program := filepath.Join(dir, "changed.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "honeyant")
	replace, _ := json.Marshal(map[string]any{"Replace": map[string]string{path: changed}})
	for name, data := range map[string][]byte{changed: []byte(text), overlay: replace} {
		if err := os.WriteFile(name, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := localcluster.Run("go", "build", "-overlay", overlay, "-o", program, "github.com/honeyant/honeyant/cmd/honeyant"); err != nil {
		t.Fatal(err)
	}
	return program
}

var findingText = regexp.MustCompile(`(?s)FINDING: (.*?)logs and history`)

// TestWithoutSafeguards checks the tour.
func TestWithoutSafeguards(t *testing.T) {
	if *onlySafeguards == "" {
		t.Skip("run by make suite NAME=safeguards")
	}
	chosen := safeguards
	if *onlySafeguards != "all" {
		chosen = choose(t, *onlySafeguards, safeguards, func(g safeguard) string { return g.name })
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var building sync.Mutex
	sideBySide(t, chosen, func(g safeguard) string { return g.name }, func(t *testing.T, g safeguard) {
		dir, err := os.MkdirTemp("", "honeyant-without-") // t.TempDir is closed to other users
		if err == nil {
			err = os.Chmod(dir, 0o755)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		program := func() string {
			building.Lock()
			defer building.Unlock()
			return g.buildWithout(t, dir)
		}()
		cmd := exec.Command(self, "-test.run=^TestTour$", "-stops="+g.stop)
		cmd.Env = append(os.Environ(), localcluster.ProgramEnv+"="+program, "TMPDIR="+dir)
		out, err := cmd.CombinedOutput()
		found := findingText.FindSubmatch(out)
		switch {
		case err == nil:
			t.Errorf("the stop %s passes without it", g.stop)
		case found == nil || !regexp.MustCompile(g.finding).Match(found[1]):
			t.Errorf("the stop %s fails for another reason:\n%s", g.stop, out)
		default:
			t.Logf("%s finds: %.300s", g.stop, strings.Join(strings.Fields(string(found[1])), " "))
		}
	})
}
