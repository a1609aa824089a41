//go:build linux && !desk

package main

import (
	"testing"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/cli/recovery"
)

func TestARestoreThatLacksSomethingFails(t *testing.T) {
	for _, c := range []struct {
		report admin.RestoreReport
		fails  bool
	}{{admin.RestoreReport{Unchecked: 1}, false}, {admin.RestoreReport{Lost: 1}, true}, {admin.RestoreReport{Fault: "no answer"}, true}} {
		for _, o := range []*options{{dir: t.TempDir()}, {json: true}} {
			if err := showRestored(t.Context(), o, admin.BackupFound{Report: &c.report}); (err != nil) != c.fails {
				t.Errorf("%+v: %v", c.report, err)
			}
		}
	}
	if recovery.Incomplete(0, 0) != nil || recovery.Incomplete(1, 0) == nil || recovery.Incomplete(0, 1) == nil {
		t.Error("a restore from the trash or a snapshot has the wrong result")
	}
}
