package database

import (
	"archive/tar"
	"bytes"
	"errors"
	"strings"
	"testing"
)

func TestATarredDirectoryIsNotCalledCutShort(t *testing.T) {
	for _, format := range []tar.Format{tar.FormatGNU, tar.FormatUSTAR} {
		var packed bytes.Buffer
		w := tar.NewWriter(&packed)
		if err := errors.Join(w.WriteHeader(&tar.Header{Name: "dump/toc.dat", Format: format}), w.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := plainSQL(t.Context(), &packed); err == nil || !strings.Contains(err.Error(), "pg_restore -f dump.sql DIRECTORY") {
			t.Errorf("%v: %v", format, err)
		}
	}
}
