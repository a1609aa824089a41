package webdav_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/webdav"
)

// BenchmarkList lists a directory of 20,000 files as clients do that ask for everything.
func BenchmarkList(b *testing.B) {
	dir := b.TempDir()
	const files = 20_000
	for i := range files {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("picture %d.jpg", i)), nil, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	d := webdav.New(dir)
	b.ReportAllocs()
	for b.Loop() {
		r := httptest.NewRequest("PROPFIND", "/", http.NoBody)
		r.Header.Set("Depth", "1")
		w := &counter{header: http.Header{}}
		if err := d.Serve(w, r, "", nil); err != nil || w.responses != files+1 {
			b.Fatalf("%d responses, %v", w.responses, err)
		}
	}
	b.ReportMetric(b.Elapsed().Seconds()*1e6/float64(b.N)/files, "µs/file")
}

// counter counts the files of an answer.
type counter struct {
	header    http.Header
	responses int
}

func (c *counter) Header() http.Header { return c.header }
func (c *counter) WriteHeader(int)     {}
func (c *counter) Write(p []byte) (int, error) {
	c.responses += strings.Count(string(p), "</D:response>")
	return len(p), nil
}

var _ io.Writer = (*counter)(nil)
