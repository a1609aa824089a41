package fuse

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

func TestOnlyASmallFileLetsItsThreadExpectAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s smallFiles
		var ino honeyant.Ino
		save := func(thread uint32, size uint64, want bool) {
			t.Helper()
			ino++
			if s.created(thread, ino) != want {
				t.Errorf("file %d is taken for small: %v", ino, !want)
			}
			s.wrote(thread, ino, size)
			s.flushed(thread, ino)
		}
		save(1, smallFile, false)
		save(1, smallFile+1, true)
		save(1, 1, false)
		time.Sleep(smallFileLasts)
		save(1, 1, false)
		save(1+uint32(len(s.last)), 1, false)
	})
}
