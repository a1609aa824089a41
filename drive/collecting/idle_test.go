package collecting

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTheLongestIdleUploadGivesWay(t *testing.T) {
	g := newRig(t, 1000, 1000)
	for i := range maxUnderWay {
		g.want(`"offset":1`, piece(fmt.Sprint(i), "f", 2, 0, string(rune(i))))
	}
	written := func(when func(visitor byte) time.Duration) {
		for _, name := range must(filepath.Glob(g.folder + "/.*")) {
			must(0, os.Chtimes(name, time.Time{}, time.Now().Add(when(must(os.ReadFile(name))[0]))))
		}
	}
	written(func(byte) time.Duration { return time.Hour })
	g.want("429", piece("new", "f", 1, 0, "x"))
	written(func(visitor byte) time.Duration { return -time.Duration(visitor) * time.Minute })
	g.want("413", piece("large", "f", 1000, 0, "x"))
	g.want(`"done":true`, piece("new", "f", 1, 0, "x"))
	g.want(`"done":true`, piece("98", "f", 2, 1, "x"))
	g.want(`"offset":0`, piece("99", "f", 2, 1, "x"))
}
