package proc

import (
	"os"
	"testing"
	"time"
)

func TestParseStat(t *testing.T) {
	const rest = " 1 77 77 0 -1 4194304 0 0 0 0 3 4 0 0 20 0 1 0 12345 0 0"
	for _, c := range []struct {
		name, text string
		want       Stat
		err        bool
	}{
		{"plain", "9 (sh) S" + rest, Stat{"sh", 1, 77, 7, 12345, false}, false},
		{"brackets and spaces in the name", "9 (a) R (b) S" + rest, Stat{"a) R (b", 1, 77, 7, 12345, false}, false},
		{"zombie", "9 (sh) Z" + rest, Stat{}, true},
		{"cut", "9 (sh) S 1 77", Stat{}, true},
		{"no name", "9 S 1", Stat{}, true},
		{"empty", "", Stat{}, true},
	} {
		got, err := parseStat(c.text)
		if got != c.want || (err != nil) != c.err {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("9 (a) R (b) S 1 77 77 0 -1 4194304 0 0 0 0 0 0 0 0 20 0 1 0 12345 0 0"))
	f.Fuzz(func(_ *testing.T, text []byte) { parseStat(string(text)) })
}

func TestParseHexAddress(t *testing.T) {
	for text, want := range map[string]string{
		"0100007F:1F90":                         "127.0.0.1:8080",
		"00000000000000000000000001000000:01BB": "[::1]:443",
		"0000000000000000FFFF00000100007F:01BB": "127.0.0.1:443",
		"0100007F":                              "",
		"01:1F90":                               "",
		"0100007F:x":                            "",
		"0100007F:FFFFF":                        "",
	} {
		got, err := parseHexAddress(text)
		if err != nil && want == "" {
			continue
		}
		if err != nil || got.String() != want {
			t.Errorf("%s: %s, %v, want %s", text, got, err, want)
		}
	}
}

// fake returns a process that has the given files.
func fake(t *testing.T, files map[string]string) Process {
	p := Process(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(p.path(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

func TestFields(t *testing.T) {
	p := fake(t, map[string]string{
		"io":     "rchar: 9\nread_bytes: 4096\ncancelled_write_bytes: 1\nwrite_bytes: 8192\n",
		"status": "Name:\tPPid: 5\nPPid:\t7\nVmSize:\t  12 kB\nCapEff:\t0000000000000010\n",
	})
	if in, out := p.DiskBytes(); in != 4096 || out != 8192 {
		t.Errorf("%d read, %d written", in, out)
	}
	s := p.Status()
	if s.Text("Name") != "PPid: 5" || s.Number("PPid", 10) != 7 || s.Number("VmSize", 10) != 12 || s.Number("CapEff", 16) != 16 || s.Text("Pid") != "" {
		t.Errorf("%q is misread", s)
	}
}

func TestCountersOfTheMachine(t *testing.T) {
	got := parseTimes("cpu  100 20 30 5000 40 5 6 700 80 0\ncpu0 1 1 1 1 1 1 1 1 1 1\nbtime 1765000000\n")
	if got != (Times{1610 * time.Millisecond, 50 * time.Second, 400 * time.Millisecond, 7 * time.Second, 1, time.Unix(1765000000, 0).UTC()}) {
		t.Errorf("%+v", got)
	}
	const dev = `Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo: 1 1 0 0 0 0 0 0 999 1 0 0 0 0 0 0
  eth0: 5 1 0 0 0 0 0 0 100 1 0 0 0 0 0 0
  eth1:5 1 0 0 0 0 0 0 20 1 0 0 0 0 0 0
`
	if sent, received := parseNetBytes(dev, func(name string) bool { return name != "lo" }); sent != 120 || received != 10 {
		t.Errorf("%d bytes sent, %d received", sent, received)
	}
	total, available := Memory()
	if _, newest := Load(); newest == 0 || available == 0 || available > total {
		t.Errorf("the newest ID is %d; %d of %d bytes are available", newest, available, total)
	}
}
