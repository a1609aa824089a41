package transfer_test

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/transfer"
)

func TestSourceThatKeepsItsMtimeIsNotMixed(t *testing.T) {
	dir := t.TempDir()
	source, long := dir+"/large", time.Unix(1e9, 0)
	write(t, source, noise(4*transfer.PartSize))
	must(t, os.Chtimes(source, long, long))
	time.Sleep(20 * time.Millisecond) // a tick of the clock that sets the ctime
	c, err := transfer.New(transfer.Options{Sources: []string{source}, Target: dir + "/copy"})
	must(t, err)
	c.OnChange(func(change, _ string) {
		if change != "write" {
			return
		}
		f, err := os.OpenFile(source, os.O_WRONLY, 0)
		if err == nil {
			_, err = f.Write(bytes.Repeat([]byte{1}, 4*transfer.PartSize))
			err = errors.Join(err, f.Close(), os.Chtimes(source, long, long))
		}
		if err != nil {
			t.Error(err)
		}
	})
	if r, err := c.Run(t.Context()); err == nil || r.Failed != 1 || !strings.Contains(r.Errors[0].Text, "changed") {
		t.Errorf("%v: %+v", err, r)
	}
}
