package measure

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/capacity/bench"
	"github.com/honeyant/honeyant/cmd/internal/console"
)

func TestBenchEndsWithItsVerdict(t *testing.T) {
	dir := t.TempDir()
	score, write := bench.Result{Name: "cpu.score.1", Median: 300}, bench.Result{Name: "disk.write.seq", Median: 140}
	busy := score
	busy.Tainted, busy.Why = true, []string{"others used 95 %"}
	loopback := bench.Result{Name: "ssh.system.aes128gcm", Median: 900, Peer: &bench.Peer{From: "ada", To: "loopback"}}
	for want, results := range map[string][]bench.Result{
		"ada: fast for files, slow for builds. A processor has 300 points; 1,000 is typical for a small VM.": {score, write},
		"ada: fast for files. It writes 140 MB/s; 70 is typical for a small VM. ada: no verdict for builds, because the measurements were disturbed " +
			"(others used 95 %). Measure again when the machine is idle.": {busy, write},
		"None from these figures. It needs: honeyant bench cpu disk": {loopback},
	} {
		out, err := os.Create(filepath.Join(dir, "out"))
		if err != nil {
			t.Fatal(err)
		}
		was := os.Stdout
		os.Stdout = out
		err = (&Bench{Console: console.Console{Dir: dir}}).show([]*bench.Run{{Host: bench.Host{Name: "ada"}, Results: results}}, nil)
		os.Stdout = was
		text, _ := io.ReadAll(io.NewSectionReader(out, 0, 1<<20))
		out.Close()
		if err != nil || !strings.HasSuffix(strings.Join(strings.Fields(string(text)), " "), want) {
			t.Errorf("%v; it does not end with %q:\n%s", err, want, text)
		}
	}
}
