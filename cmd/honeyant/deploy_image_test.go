package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestDockerIsOfferedForADockerfileThatWillRun(t *testing.T) {
	sites := []string{"app.example.org"}
	for _, c := range []struct {
		files   string
		request source.Request
		want    bool
	}{
		{"Dockerfile server.js", source.Request{Sites: sites}, true},
		{"Dockerfile index.html", source.Request{UseDockerfile: true}, true},
		{"Dockerfile index.html", source.Request{Sites: sites}, false},
		{"Dockerfile", source.Request{Sites: sites, Command: []string{"server"}}, false},
		{"Dockerfile", source.Request{}, false},
	} {
		dir, d := t.TempDir(), deployFlags{Request: c.request}
		for name := range strings.FieldsSeq(c.files) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("FROM a"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := d.Pack(t.Context(), dir); err != nil {
			t.Fatal(err)
		}
		if got := d.needs(); slices.Contains(got, spec.NeedCompose) != c.want {
			t.Errorf("%s with %+v needs %q", c.files, c.request, got)
		}
	}
}
