package order

// A bucket behind a slow line, on which nothing fails. The line is the server's own delay, so a
// busy host cannot make it faster, and the machines' other traffic does not share it.

import (
	"context"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

const (
	photosDir = "photos"
	photoSize = 200_000
)

type slowBucket struct {
	server  *buckettest.Server
	mbit    int64
	carried atomic.Int64 // bytes

	mu   sync.Mutex
	free time.Time // when the line has carried all that has come
}

func (b *slowBucket) timeFor(bytes int64) time.Duration {
	return time.Duration(bytes*8/b.mbit) * time.Microsecond
}

func (b *slowBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength > 0 {
		b.mu.Lock()
		delay := max(0, time.Until(b.free)) + b.timeFor(r.ContentLength)
		b.free = time.Now().Add(delay)
		b.mu.Unlock()
		time.Sleep(delay)
		b.carried.Add(r.ContentLength)
	}
	b.server.ServeHTTP(w, r)
}

// addSlowBucket makes a directory whose files get a copy in such a bucket.
func addSlowBucket(m *machine, dir string, mbit int64) *slowBucket {
	b := &slowBucket{server: buckettest.New(), mbit: mbit}
	keys := buckettest.Credentials
	mustRun(m, "env", "AWS_ACCESS_KEY_ID="+keys.AccessKey, "AWS_SECRET_ACCESS_KEY="+keys.SecretKey,
		m.Program, "store", "add", "s3://"+buckettest.Name, "--endpoint", m.Colony.Serve(b), "--dir", m.Dir)
	mustRun(m, "mkdir", "-p", dir)
	m.OK("policy", "set", dir, "bucket="+buckettest.Name)
	return b
}

func mustRun(m *localcluster.Machine, name string, args ...string) (output string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*endLimit)
	defer cancel()
	cmd := m.Command(ctx, name, args...)
	cmd.Dir = os.TempDir()
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.Colony.T.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}
