package buckets_test

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	latency    = 20 * time.Millisecond // added to each request
	settle     = 2 * time.Second       // a new Honeyant leader first waits for old leases to end
	rounds     = 3
	largeSize  = 64 << 20
	smallSize  = 16 << 10
	smallFiles = 50
)

// system is a mount that keeps its files in the bucket.
type system struct {
	name, dir string
	processes []*exec.Cmd         // the first one serves the mount
	restart   func() *exec.Cmd    // replaces that one by one with empty caches
	flush     func([]string, int) // waits until files of that size are in the bucket
	url       string              // reads use this instead of the mount
}

func (s *system) cpuSeconds() (sum float64) {
	for _, p := range s.processes {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
		for _, field := range strings.Fields(string(stat))[13:15] {
			ticks, _ := strconv.ParseFloat(field, 64)
			sum += ticks / 100
		}
	}
	return sum
}

func (s *system) peakMiB() (sum float64) {
	for _, p := range s.processes {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Process.Pid))
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		kib, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
		sum += kib / 1024
	}
	return sum
}

func (s *system) open(name string) (io.ReadCloser, error) {
	if s.url == "" {
		return os.Open(s.dir + "/" + name)
	}
	response, err := (&http.Client{Timeout: 20 * time.Second}).Get(s.url + name)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

func (s *system) remount() {
	syscall.Unmount(s.dir, syscall.MNT_DETACH)
	s.processes[0] = s.restart()
	<-time.After(settle)
}

func (r *rig) honeyant(endpoint, memory string) *system {
	m := r.colony(1, 0, memory)[0]
	s := &system{name: "Honeyant " + memory, dir: m.Mount, processes: []*exec.Cmd{m.Daemon().Cmd}}
	s.restart = func() *exec.Cmd {
		m.Crash()
		m.Start()
		r.mount(m)
		return m.Daemon().Cmd
	}
	r.run("honeyant store add s3://pot/%s --dir %s --endpoint %s", memory, m.Dir, endpoint)
	r.run("honeyant policy set %s placement=pinned:pot --dir %s", s.dir, m.Dir)
	s.flush = func(names []string, _ int) {
		var syncs errgroup.Group
		for _, name := range names {
			f, err := os.Open(s.dir + "/" + name)
			r.must(err)
			defer f.Close()
			syncs.Go(f.Sync)
		}
		r.must(syncs.Wait())
	}
	return s
}

// peer describes a system that stores each file as an object under its own name.
func (r *rig) peer(name string, start func(dir string) *exec.Cmd, others ...*exec.Cmd) *system {
	s := &system{name: name, dir: r.mountPoint(name + ".mnt")}
	mount := func() *exec.Cmd {
		c := start(s.dir)
		r.awaitOutput(s.dir, "cat /proc/mounts")
		return c
	}
	s.restart = func() *exec.Cmd {
		s.processes[0].Process.Kill()
		s.processes[0].Wait()
		return mount()
	}
	s.flush = func(files []string, size int) {
		for _, file := range files {
			r.await(file, func() bool {
				info, err := os.Stat("s3/" + name + "/" + file)
				return err == nil && info.Size() == int64(size)
			})
		}
	}
	s.processes = append([]*exec.Cmd{mount()}, others...)
	return s
}

func (r *rig) rclone(endpoint string) *system {
	r.must(os.Mkdir("s3/rclone", 0o700))
	return r.peer("rclone", func(dir string) *exec.Cmd {
		return r.start("rclone mount :s3:rclone %s --s3-provider Other --s3-endpoint %s --s3-access-key-id %s --s3-secret-access-key %s", dir, endpoint, keys.AccessKey, keys.SecretKey)
	})
}

func (r *rig) seaweed(endpoint string) *system {
	r.must(os.Mkdir("s3/seaweedfs", 0o700))
	server, filer, shell := r.weed("")
	shell(fmt.Sprintf("remote.configure -name=cloud -type=s3 -s3.region=us-east-1 -s3.endpoint=%s -s3.access_key=%s -s3.secret_key=%s", endpoint, keys.AccessKey, keys.SecretKey))
	shell("remote.mount -dir=/remote -remote=cloud/seaweedfs")
	s := r.peer("seaweedfs", func(dir string) *exec.Cmd {
		shell("remote.uncache -dir=/remote")
		return r.start("weed -logtostderr mount -filer=%s -filer.path=/remote -dir=%s -cacheDir=%s", filer, dir, r.TempDir())
	}, server, r.start("weed -logtostderr filer.remote.sync -filer=%s -dir=/remote", filer))
	s.url = "http://" + filer + "/remote/" // with 4.18, a read of an uncached file hung on the mount
	return s
}

// TestSpeed prints the medians of interleaved rounds.
func TestSpeed(t *testing.T) {
	r := newRig(t, "versitygw", "rclone", "weed")
	var requests atomic.Int64
	server := r.server("versitygw")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		requests.Add(1)
		<-time.After(latency)
		server.ServeHTTP(w, req)
	}))
	t.Cleanup(proxy.Close)
	systems := []*system{r.honeyant(proxy.URL, "96MiB"), r.honeyant(proxy.URL, "384MiB"), r.rclone(proxy.URL), r.seaweed(proxy.URL)}
	var rows []string
	figures := map[[2]string][]float64{}
	data, got := random(largeSize), make([]byte, largeSize)
	for round := range rounds {
		for _, s := range systems {
			note := func(row string, value float64) {
				if !slices.Contains(rows, row) {
					rows = append(rows, row)
				}
				figures[[2]string{row, s.name}] = append(figures[[2]string{row, s.name}], value)
			}
			// measure runs do on one large file, and then on many small ones.
			measure := func(verb string, do func(name string, size int)) {
				for _, load := range [][2]int{{1, largeSize}, {smallFiles, smallSize}} {
					began, cpu, sent := time.Now(), s.cpuSeconds(), requests.Load()
					var names []string
					for i := range load[0] {
						names = append(names, fmt.Sprintf("%d-%d-%d", round, load[1], i))
						do(names[i], load[1])
					}
					if verb == "write" {
						s.flush(names, load[1])
					}
					row := fmt.Sprintf("%s %d × %d KiB, ", verb, load[0], load[1]>>10)
					note(row+"s", time.Since(began).Seconds())
					note(row+"processor s", s.cpuSeconds()-cpu)
					note(row+"requests", float64(requests.Load()-sent))
				}
			}
			measure("write", func(name string, size int) { r.must(os.WriteFile(s.dir+"/"+name, data[:size], 0o644)) })
			note("peak memory, MiB", s.peakMiB())
			s.remount()
			measure("read", func(name string, size int) {
				f, err := s.open(name)
				r.must(err)
				defer f.Close()
				if _, err := io.ReadFull(f, got[:size]); err != nil || !bytes.Equal(got[:size], data[:size]) {
					t.Fatalf("%s: %s differs: %v", s.name, name, err)
				}
			})
		}
	}
	fmt.Print("| |")
	for _, s := range systems {
		fmt.Printf(" %s |", s.name)
	}
	fmt.Println("\n|---|" + strings.Repeat("---|", len(systems)))
	for _, row := range rows {
		fmt.Printf("| %s |", row)
		for _, s := range systems {
			fmt.Printf(" %.4g |", math.Round(100*slices.Sorted(slices.Values(figures[[2]string{row, s.name}]))[rounds/2])/100)
		}
		fmt.Println()
	}
}
