package upgrade_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/fileapi"
)

// load is programs at work on all machines while these are upgraded: one on each writes files, and
// one raises a counter that all share under a lock.
type load struct {
	t    *testing.T
	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu    sync.Mutex // guards what follows
	files map[string][sha256.Size]byte
	count map[string]int // what each machine's program has added to the counter
}

func work(t *testing.T, machines []*machine) *load {
	l := &load{t: t, files: map[string][sha256.Size]byte{}, count: map[string]int{}}
	l.ctx, l.stop = context.WithCancel(context.Background())
	for n, m := range machines {
		c := fileapi.New(filepath.Join(m.Dir, api.SocketName), 20*time.Second)
		random := rand.New(rand.NewPCG(7, uint64(n)))
		l.wg.Go(func() { l.write(c, m.Name, random) })
		l.wg.Go(func() { l.add(c, m.Name) })
	}
	t.Cleanup(l.end)
	return l
}

func (l *load) end() {
	l.stop()
	l.wg.Wait()
}

// again repeats what may fail while a daemon is restarted, until it is acknowledged; false: the
// load ends.
func (l *load) again(do func() error) bool {
	for do() != nil {
		select {
		case <-l.ctx.Done():
			return false
		case <-time.After(100 * time.Millisecond):
		}
	}
	return l.ctx.Err() == nil
}

// write makes files, replaces some and removes others.
func (l *load) write(c *fileapi.Client, who string, random *rand.Rand) {
	for n := 0; ; n++ {
		path := fmt.Sprintf("/%s/%d/%d", who, random.IntN(5), random.IntN(60))
		gone := n%9 == 8
		content := make([]byte, random.IntN(3000)<<random.IntN(8))
		for i := range content {
			content[i] = byte(random.Uint32())
		}
		l.mu.Lock()
		_, there := l.files[path]
		delete(l.files, path) // until it is acknowledged, either content is right
		l.mu.Unlock()
		ok := l.again(func() error {
			if !gone {
				_, err := c.Write(l.ctx, path, content)
				return err
			}
			if err := c.Remove(l.ctx, path); there && !errors.Is(err, honeyant.NotExist) {
				return err
			}
			return nil
		})
		if !ok {
			return
		}
		if !gone {
			l.mu.Lock()
			l.files[path] = sha256.Sum256(content)
			l.mu.Unlock()
		}
		time.Sleep(20 * time.Millisecond)
	}
}

const counterPath, lockPath = "/counter", "/counter.lock"

// add raises this machine's number in the counter by one again and again. Only this program does,
// so the number is never anything but what was acknowledged, or what is being written.
func (l *load) add(c *fileapi.Client, who string) {
	for last := 0; ; last++ {
		next := last + 1
		ok := l.again(func() error {
			granted, err := c.Lock(l.ctx, lockPath, who, 30*time.Second)
			if err != nil || !granted {
				return errors.Join(err, honeyant.Busy)
			}
			defer c.Unlock(l.ctx, lockPath, who)
			all, err := readCounter(l.ctx, c)
			if err != nil {
				return err
			}
			if got := all[who]; got != last && got != next {
				l.t.Errorf("the counter says %d for %s, which has counted to %d", got, who, last)
			}
			all[who] = next
			raw, err := json.Marshal(all)
			if err == nil {
				_, err = c.Write(l.ctx, counterPath, raw)
			}
			return err
		})
		if !ok {
			return
		}
		l.mu.Lock()
		l.count[who] = next
		l.mu.Unlock()
		time.Sleep(20 * time.Millisecond)
	}
}

func readCounter(ctx context.Context, c *fileapi.Client) (map[string]int, error) {
	all := map[string]int{}
	raw, err := read(ctx, c, counterPath)
	if errors.Is(err, honeyant.NotExist) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	return all, json.Unmarshal(raw, &all)
}

// read is the whole content of a file, as of one moment.
func read(ctx context.Context, c *fileapi.Client, path string) (b []byte, err error) {
	for range 20 { // others replace it
		if b, err = readOnce(ctx, c, path); !errors.Is(err, honeyant.Stale) {
			break
		}
	}
	return b, err
}

func readOnce(ctx context.Context, c *fileapi.Client, path string) ([]byte, error) {
	s, err := c.Stat(ctx, path)
	if err != nil {
		return nil, err
	}
	r, err := c.Read(ctx, path, s.Version, 0, s.Size)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var b bytes.Buffer
	_, err = io.Copy(&b, r)
	return b.Bytes(), err
}

// check reads all that was acknowledged through each machine. The load goes on.
func (l *load) check(machines []*machine) {
	l.t.Helper()
	defer func(began time.Time) { l.t.Logf("the files are checked after %.1f s", time.Since(began).Seconds()) }(time.Now())
	l.mu.Lock()
	files, count := map[string][sha256.Size]byte{}, map[string]int{}
	for path, sum := range l.files {
		files[path] = sum
	}
	for who, n := range l.count {
		count[who] = n
	}
	l.mu.Unlock()
	if len(files) == 0 || len(count) == 0 {
		l.t.Errorf("%d files were acknowledged, and %d machines have counted", len(files), len(count))
	}
	ctx := context.Background() // each call has a limit of its own
	var readers errgroup.Group
	readers.SetLimit(8)
	defer readers.Wait()
	for n, m := range machines {
		c := fileapi.New(filepath.Join(m.Dir, api.SocketName), 20*time.Second)
		all, err := readCounter(ctx, c)
		for who, want := range count {
			if got := all[who]; err != nil || got < want {
				l.t.Errorf("%s reads %d for %s in the counter, %d were acknowledged: %v", m.Name, got, who, want, err)
			}
		}
		turn := 0
		for path, want := range files {
			if turn++; turn%len(machines) != n && l.ctx.Err() == nil { // each file through one machine is enough while there is load
				continue
			}
			readers.Go(func() error {
				raw, err := read(ctx, c, path)
				l.mu.Lock()
				now, same := l.files[path]
				l.mu.Unlock()
				if (err != nil || sha256.Sum256(raw) != want) && same && now == want {
					l.t.Errorf("%s: %s is not what was acknowledged: %d bytes, %v", m.Name, path, len(raw), err)
				}
				return nil
			})
		}
	}
}
