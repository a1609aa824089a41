package vfs_test

import (
	"strings"
	"testing"
	"time"
)

func TestUnstoredNamesTheFilesThatWait(t *testing.T) {
	for _, fault := range storeFaults {
		withWaiting(t, fault, func(r *waitingRig) {
			r.fail()
			r.leave(r.strict, 300, 20_000) // most are only queued
			r.leave(r.plain, 1, 20_000)
			time.Sleep(time.Second)
			if list := r.v.Unstored(); len(list) > 0 {
				r.Errorf("%s: %d files are late after a second", fault.name, len(list))
			}
			why := map[string]string{"dead": "at least 3 copies", "pinned": "s3", "hanging": "do not answer"}[fault.name]
			time.Sleep(2 * time.Second)
			if fault.hangs {
				time.Sleep(8 * time.Second)
			}
			list := r.v.Unstored()
			if len(list) < 100 {
				r.Fatalf("%s: %d files", fault.name, len(list))
			}
			for _, f := range list {
				if f.Dir != r.strict || f.Name == "" || f.Bytes != 20_000 || !strings.Contains(f.Why.Error(), why) {
					r.Fatalf("%s: %+v", fault.name, f)
				}
			}
			r.mend()
			if list := r.v.Unstored(); len(list) > 0 {
				r.Errorf("%s: %d files still wait", fault.name, len(list))
			}
		})
	}
}
