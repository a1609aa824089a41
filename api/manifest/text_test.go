package manifest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

func numbered(n int) *Manifest {
	m := &Manifest{Entries: []Entry{{Path: "dir", Mode: 0o755}}}
	for i := range n {
		m.Entries = append(m.Entries, Entry{Path: fmt.Sprint("dir/", i), Mode: 0o644, Size: int64(i), Sum: fmt.Sprintf("%064x", i)})
	}
	return m
}

func samples() []*Manifest {
	odd := numbered(2)
	for _, name := range []string{`a"b`, `c\`, "<ü>\u2028", "\ufffd", "e\n", `"},{"path":"f`} {
		odd.Entries = append(odd.Entries, Entry{Path: name, Sum: odd.Entries[1].Sum}, Entry{Path: name + "link", Target: name})
	}
	odd.Replaces, odd.Base, odd.Ignored, odd.Sources = odd.Entries[1:2], "base", []string{"dir"}, odd.Entries[:3]
	return []*Manifest{{}, {Entries: []Entry{}}, numbered(0), odd}
}

// The sums of stored releases depend on each byte.
func TestAManifestIsEncodedAsByPackageJSON(t *testing.T) {
	for _, m := range append(samples(), numbered(2*entriesAtOnce)) {
		want, _ := json.Marshal(m)
		text, sum := m.Encode()
		if string(text) != string(want) || sum != m.Sum() {
			t.Errorf("got %.500s, want %.500s", text, want)
		}
		if got, err := Decode(text); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%.500s is decoded as another: %v", text, err)
		}
	}
}

func FuzzAManifestIsDecodedAsByPackageJSON(f *testing.F) {
	for _, m := range samples() {
		text, _ := m.Encode()
		for end := range len(text) + 1 {
			if end%37 == 0 || end == len(text) {
				f.Add(text[:end])
			}
		}
	}
	for _, rest := range []string{`,"mode":007}]}`, `,"mode":}]}`, `,"size":-1}]}`, `,"size":1e2}]}`, `,"mode":4294967296}]}`, `},]}`, `} ]}`, `}]}}`, `,"path":"b"}]} `, `,"sum":"` + "\xff" + `"}]}`} {
		f.Add([]byte(`{"entries":[{"path":"a"` + rest))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if strings.Count(strings.ToLower(string(text)), "ntri") > 1 || strings.Contains(string(text), `\u006`) {
			t.Skip("package json merges the lists of a repeated key")
		}
		want := &Manifest{}
		refusal := json.Unmarshal(text, want)
		if refusal == nil {
			refusal = want.Check()
		}
		if got, err := Decode(text); (err == nil) != (refusal == nil) || err == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("got %v and %v, want %v and %v", got, err, want, refusal)
		}
	})
}

func TestDecodingCopiesNoText(t *testing.T) {
	const n = 10_000
	text, _ := numbered(n).Encode()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Decode(text)
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / n; each > 100 || err != nil {
		t.Errorf("it allocates %d bytes for each entry: %v", each, err)
	}
}
