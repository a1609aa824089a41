package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestACheckWritesNothing(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_DATA_HOME", filepath.Join(dir, "data"))
	t.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config"))
	file := filepath.Join(t.TempDir(), "Caddyfile")
	site := "{\n\tstorage file_system " + dir + "/certificates\n}\nhttps://localhost:1 {\n\ttls internal\n\tlog {\n\t\toutput file " + dir + "/logs/access.log\n\t}\n\trespond ok\n}\n"
	if err := os.WriteFile(file, []byte(site), 0o600); err != nil {
		t.Fatal(err)
	}
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer stderr.Close()
	defer func(old *os.File) { os.Stderr = old }(os.Stderr)
	os.Stderr = stderr
	if _, err := Validate(Source{File: file}); err != nil {
		t.Error(err)
	}
	if logged, err := os.ReadFile(stderr.Name()); len(logged) > 0 || err != nil {
		t.Errorf("logged: %s, %v", logged, err)
	}
	if left, err := os.ReadDir(dir); len(left) != 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
	if _, err := redirectWrites([]byte(`{"logging":{"logs":{"a":{"writer":{"output":"file","filename":"`+file+`/a.log"}}}}}`), dir); err == nil || !strings.Contains(err.Error(), file+"/a.log") {
		t.Errorf("a log that cannot be written: %v", err)
	}
}
