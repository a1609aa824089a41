package torture

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"time"

	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/retention"
)

// keepsake is a file as only the far copy's past has it.
type keepsake struct {
	at      time.Time
	content []byte
}

// makePast has a file kept in the bucket's first recovery point, and then overwrites it.
func (r *round) makePast() {
	m := r.living[0]
	dir := filepath.Join(m.Mount, "past")
	r.Must(os.Mkdir(dir, 0o755))
	write := func() []byte {
		content := make([]byte, 5<<20)
		rand.Read(content)
		f, err := os.OpenFile(filepath.Join(dir, "file"), os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o644)
		r.Must(err)
		_, err = f.Write(content)
		r.Must(err)
		r.Must(f.Close())
		return content
	}
	content := write()
	r.insist(m, "policy", "set", dir, "far="+buckettest.Name)
	var past retention.Status
	r.await(healLimit, "a kept recovery point", func() bool {
		_, err := m.Ask(callsEnd, &past, "backup", "keep")
		return err == nil && len(past.Points) > 0
	})
	r.past = &keepsake{at: past.Points[0].Made, content: content}
	time.Sleep(time.Second) // the times of points are whole seconds
	write()
}

// checkPast demands that no fault has cost the past.
func (r *round) checkPast() {
	if r.past == nil {
		return
	}
	to := filepath.Join(r.work, "past")
	r.insist(pick(r.chance, r.living), "backup", "extract", "/past", "--at", r.past.at.Format(time.RFC3339), "--to", to, "--place", buckettest.Name)
	if got, err := os.ReadFile(filepath.Join(to, "file")); err != nil || !bytes.Equal(got, r.past.content) {
		r.found("the file of %s has come back with other bytes: %v", r.past.at, err)
	}
	r.note("the past is there")
	r.Must(os.RemoveAll(to))
}
