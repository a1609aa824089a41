package torture

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// restoreOldest is the loss of a site whose bucket has lost objects, and which has a file without a
// sound copy. The oldest time that status then states must come back.
func restoreOldest() fault {
	var server *buckettest.Server // of the present round
	setUp := func(r *round) {
		server = buckettest.New()
		r.addBucketAt(server)
		r.copyTo(buckettest.Name)
	}
	strike := func(r *round) func() {
		m := r.living[0]
		key := strings.TrimSpace(r.insist(r.Leader(r.victim), "store", "key").Out)
		end := r.slowDown()
		r.forgetPast(m)
		versions := []keepsake{r.keepVersion(m)}
		old := slices.Concat(server.Keys("chunks/"), server.Keys("packs/"), server.Keys("backups/"))
		versions = append(versions, r.keepVersion(m))
		for range 3 {
			lost := pick(r.chance, old)
			server.Delete(lost)
			r.note("the bucket has lost %s", lost)
		}
		r.await(healLimit, "fsck to see all stores", func() bool {
			var report api.FsckReport
			_, err := m.Ask(callsEnd, &report, "fsck")
			return err == nil && report.Inodes > 0 && len(report.StoresSkipped) == 0
		})
		versions = append(versions, r.keepVersion(m))
		oldest := r.spoilFile(m).PastFrom
		end()
		r.note("status reaches back to %s", oldest)
		moment := now() - time.Since(oldest)
		r.blackOut()
		r.undo("", moment)
		heal := r.restoreOnNew(key, "--at", oldest.Format(time.RFC3339))
		return func() {
			heal()
			r.await(healLimit, "the replaced objects to be found", func() bool {
				out, err := r.victim.Call(callsEnd, "fsck")
				return err == nil && out.Code == 0
			})
			r.checkVersion(versions, oldest)
		}
	}
	return fault{name: "restore-oldest", setUp: setUp, strike: strike, stops: true, machines: 3, suits: restorable}
}

// forgetPast ends the points from before the programs began.
func (r *round) forgetPast(m *machine) {
	r.insist(m, "backup", "keep", "0", "--yes")
	r.await(healLimit, "the past to end", func() bool {
		s, err := m.Status()
		return err == nil && len(s.Far) == 1 && s.Far[0].PastPoints == 0
	})
	r.insist(m, "backup", "keep", "7")
}

// put replaces a file in one step.
func (r *round) put(path string) []byte {
	content := make([]byte, 2<<20)
	rand.Read(content)
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_SYNC, 0o644)
	r.Must(err)
	_, err = f.Write(content)
	r.Must(err)
	r.Must(f.Close())
	r.Must(os.Rename(path+".new", path))
	dir, err := os.Open(filepath.Dir(path))
	r.Must(err)
	r.Must(dir.Sync())
	r.Must(dir.Close())
	return content
}

// keepVersion writes the next version of a file, and has a complete point of it kept.
func (r *round) keepVersion(m *machine) keepsake {
	v := keepsake{content: r.put(filepath.Join(m.Mount, "versioned")), at: time.Now()}
	r.await(healLimit, "a kept recovery point", func() bool {
		return strings.Contains(r.insist(m, "backup", "now").Out, "--at")
	})
	return v
}

// spoilFile damages the only copy of a new file, and waits for a point that is made anyway.
func (r *round) spoilFile(m *machine) (far api.FarStatus) {
	dir := filepath.Join(m.Mount, "cache")
	r.Must(os.Mkdir(dir, 0o755))
	r.insist(m, "policy", "set", dir, "copies=1")
	r.insist(m, "worker", "pause", "far")
	r.await(healLimit, "the job far to rest", func() bool {
		var jobs []api.WorkerStatus
		_, err := m.Ask(callsEnd, &jobs, "worker", "ls")
		return err == nil && slices.ContainsFunc(jobs, func(j api.WorkerStatus) bool { return j.Name == "far" && j.State == "paused" })
	})
	mark := r.put(filepath.Join(dir, "spoilt"))[1000:1032]
	for _, one := range r.living {
		paths, err := filepath.Glob(filepath.Join(one.Dir, "store", "*"))
		r.Must(err)
		for _, path := range paths {
			data, _ := os.ReadFile(path) // it may have gone
			if at := bytes.Index(data, mark); at >= 0 {
				r.note("flipped on %s: %s", one.Name, one.FlipBitAt(path, at, r.chance))
			}
		}
	}
	r.insist(m, "worker", "resume", "far")
	r.await(healLimit, "an incomplete recovery point", func() bool {
		if s, _ := m.Status(); len(s.Far) == 1 {
			far = s.Far[0]
		}
		return strings.Contains(far.Lacks, "/cache/spoilt") && far.PastPoints > 0
	})
	return far
}

// checkVersion demands the last version from before a time, or a later one.
func (r *round) checkVersion(versions []keepsake, at time.Time) {
	got, err := os.ReadFile(filepath.Join(r.victim.Mount, "versioned"))
	i := slices.IndexFunc(versions, func(v keepsake) bool { return bytes.Equal(v.content, got) })
	absent := os.IsNotExist(err)
	if i < 0 && !absent || i+1 < len(versions) && versions[i+1].at.Before(at) {
		r.found("the point of %s has version %d of the file: %v", at, i, err)
	}
	r.note("version %d is back", i)
}
