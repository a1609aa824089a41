package metacache

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/meta"
)

func TestThreadsThatQueueMakeTheirDirectoryHurried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ps paces
		for thread := range uint32(hurriedAfter) {
			if ps.hurried(thread, root) {
				t.Fatalf("hurried after %d changes", thread)
			}
			began := time.Now()
			time.Sleep(2 * turnLeast)
			ps.note(thread+1, &meta.GetAttr{Ino: root}, time.Now()) // the next one checks permissions
			ps.note(thread, mkfile("a"), began)
		}
		if !ps.hurried(0, root) || ps.hurried(0, root+1) {
			t.Error("want just that directory hurried")
		}
		time.Sleep(turnLeast)
		if ps.hurried(0, root) {
			t.Error("hurried after a pause")
		}
	})
}
