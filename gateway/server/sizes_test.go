package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDoubtfulSizesInACaddyfile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "Caddyfile")
	for size, want := range map[string]string{
		"10Gi": "", "500Mi": "", "1.5GB": "", "4096": "",
		"10": ":3: max_size: \"10\" has no unit", "0.5": "0.5GiB", "1,500G": "read as 1500G", "1,5G": "read as 15G",
	} {
		if err := os.WriteFile(file, []byte("http://localhost:1 {\n\trequest_body {\n\t\tmax_size "+size+"\n\t}\n}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, warnings, err := Source{File: file}.read()
		if got := strings.Join(warnings, "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, %v; want %q", size, got, err, want)
		}
	}
}
