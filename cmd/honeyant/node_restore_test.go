//go:build linux && !desk

package main

import (
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/recovery"
)

func TestARestoreThatLacksSomethingFails(t *testing.T) {
	for _, c := range []struct {
		report api.RestoreReport
		fails  bool
	}{{api.RestoreReport{Unchecked: 1}, false}, {api.RestoreReport{Lost: 1}, true}, {api.RestoreReport{Fault: "no answer"}, true}} {
		for _, o := range []*options{{dir: t.TempDir()}, {json: true}} {
			if err := showRestored(t.Context(), o, api.BackupFound{Report: &c.report}); (err != nil) != c.fails {
				t.Errorf("%+v: %v", c.report, err)
			}
		}
	}
	if recovery.Incomplete(0, 0) != nil || recovery.Incomplete(1, 0) == nil || recovery.Incomplete(0, 1) == nil {
		t.Error("a restore from the trash or a snapshot has the wrong result")
	}
}
