//go:build linux && !desk

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"github.com/honeyant/honeyant/internal/hosting"
)

func TestACommandNamesThePrivateFilesOfASite(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{"index.html": {}, "dump.sql": {}, ".npmrc": {}, ".env": {}, ".release": {}, ".private/a.sql": {}, "apps/a/.release": {},
		"data/a.db": {}, "data/.htaccess": {Data: []byte("Require all denied\n")}})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		for want, s := range map[string]hosting.Site{
			"as private: dump.sql, data/a.db, .env, .npmrc. ": {Root: dir, Private: hosting.HidePrivate},
			"look private: dump.sql, data/a.db, .npmrc. ":     {Root: dir},
			"look private: dump.sql. ":                        {PHP: dir},
			"":                                                {Root: dir, Private: hosting.PublishPrivate},
		} {
			if got := privateNote(t.Context(), s); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s: %q", s.Flags(), got)
			}
		}
	})
}
