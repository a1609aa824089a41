package order

// One program copies photos into a slow bucket. Programs that have no part in that must not wait
// for it, nor lose more in a crash. The line needs over 10 s for one write buffer, so a mistake
// stands out on a busy host too. Package vfs judges the exact waits on a virtual clock.

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/fairclock"
)

const (
	slowMbit = 6
	// slowLimit is a quarter of a second, with room.
	slowLimit = 250*time.Millisecond + 4*time.Second
	// copyTime is how long the bystanders work beside the copy.
	copyTime = lastSecond + 3*time.Second

	notesDir = "notes"

	copier    = "copier"
	noter     = "noter"  // closes small files, and never syncs
	locker    = "locker" // takes turns with another machine
	slowAudit = "slow-audit"
)

var slowRoles = map[string]func(*program) error{
	copier: photoAlbum.fillMany, noter: noteAlbum.fillMany, locker: (*program).lockInTurns,
	slowAudit: func(p *program) error { return errors.Join(auditFiles(p, notesDir), auditFiles(p, photosDir)) },
}

// slowRounds are apart, because a bystander's sync would make the notes durable.
var slowRounds = map[string]func(*round){"slow-waits": (*round).waitBesideCopy, "slow-kill": (*round).dieBesideCopy}

func (s *schedule) playSlow(t *testing.T, options localcluster.Options, play func(*round)) {
	options.Memory = "400MiB"
	c := localcluster.Start(t, options)
	r := &round{plan: plan{Signal: "flock", Leader: thirdLeads, Seed: s.seed}, t: t, colony: c, clock: &s.clock, work: filepath.Join(c.Dir, "work")}
	c.Must(mkdir(r.work))
	c.Must(os.WriteFile(filepath.Join(r.work, historyFile), nil, 0o644))
	defer tell(r.work, stopFile)
	r.cast()
	bucket := addSlowBucket(r.victim, filepath.Join(r.victim.Mount, roundDir, photosDir), slowMbit)
	before := bucket.carried.Load()
	play(r)
	if carried := bucket.carried.Load() - before; carried < 3*photoSize {
		t.Errorf("the copy stands still: the bucket got %d bytes", carried)
	}
}

// copyBeside starts the copy once a program is at work, and returns after copyTime.
func (r *round) copyBeside(role string) {
	r.awaitEvent(role)
	r.start(r.victim, program{Role: copier})
	r.awaitEvent(copier)
	for began := fairclock.Now(); r.clock.Since(began) < copyTime; {
		time.Sleep(fairclock.Tick)
	}
}

func (r *round) awaitEvent(role string) {
	done := func(e event) bool { return e.Role == role && e.succeeded() }
	for began := time.Now(); !slices.ContainsFunc(r.history(), done); time.Sleep(fairclock.Tick) {
		if time.Since(began) > endLimit {
			r.t.Fatalf("the %s does nothing:\n%s", role, r.lastWords())
		}
	}
}

func (r *round) waitBesideCopy() {
	running := []*localcluster.Process{
		r.start(r.victim, program{Role: bystander}),
		r.start(r.victim, program{Role: locker}),
		r.start(r.partner, program{Role: locker}),
	}
	r.copyBeside(bystander)
	tell(r.work, stopFile)
	for _, p := range running {
		r.must(p)
	}
	longest := map[string]time.Duration{}
	for _, e := range r.history() {
		if e.Err != "" {
			r.t.Errorf("error on a healthy machine: %s", e)
		}
		if e.Do != step {
			continue
		}
		took := r.clock.Between(e.Begin, e.End)
		longest[e.Role] = max(longest[e.Role], took)
		if took > slowLimit {
			r.t.Errorf("held up for %s: %s", took, e)
		}
	}
	r.t.Logf("the longest steps: %v", longest)
}

// dieBesideCopy judges promise 3, for the notes and for the photos themselves.
func (r *round) dieBesideCopy() {
	r.start(r.victim, program{Role: noter})
	r.copyBeside(noter)
	t := terms{struck: fairclock.Now(), crashed: true, unordered: true}
	r.victim.Kill()
	t.healed = fairclock.Now()
	for t.from = t.struck; r.clock.Between(t.from, t.struck) < lastSecond; {
		t.from -= fairclock.Tick
	}
	r.must(r.start(r.third, program{Role: slowAudit}))
	events := r.history()
	for n := range events {
		if events[n].Do == add {
			events[n].Role = first // of the machine that failed
		}
	}
	for _, finding := range judge(events, t) {
		r.t.Error(finding)
	}
}

// album is a directory of files that a program writes and closes, and never syncs.
type album struct {
	key   string
	files int
	sizes []int
	pause time.Duration
}

var (
	// The photos share packs, which arrive in order. So none is passed for a lack of progress.
	photoAlbum = album{key: photosDir, files: 125, sizes: []int{64 << 10}}
	noteAlbum  = album{key: notesDir, files: 80, sizes: []int{100, fileSize}, pause: 100 * time.Millisecond}
)

func (a album) fillMany(p *program) (err error) {
	for n := 0; n < mostSteps/a.files && err == nil; n++ {
		err = a.fill(p, p.path(a.key, nameOf(int64(n))))
	}
	return err
}

// fill opens its files as cp does, so that most close without FLUSH. It opens all first: a create
// that waits would keep the program from closing more, and hide a mistake.
func (a album) fill(p *program, dir string) error {
	err := os.MkdirAll(dir, 0o755)
	ids, files := make([]int64, a.files), make([]*os.File, a.files)
	for n := 0; n < a.files && err == nil; n++ {
		ids[n] = p.newID()
		files[n], err = os.OpenFile(filepath.Join(dir, nameOf(ids[n])), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	}
	for n := 0; n < a.files && err == nil; n++ {
		err = p.do(event{Do: add, Key: a.key, IDs: []int64{ids[n]}}, func(*event) error {
			_, err := files[n].Write(content(ids[n], pick(p.chance, a.sizes...)))
			return errors.Join(err, files[n].Close())
		})
		time.Sleep(a.pause)
	}
	return err
}

func (p *program) lockInTurns() error {
	f, err := os.OpenFile(p.path(lockName), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	for err == nil && !told(p.Work, stopFile) {
		err = p.do(event{Do: step, Key: p.Machine}, func(*event) error { return errors.Join(flock(f, true), flock(f, false)) })
		time.Sleep(400 * time.Millisecond)
	}
	return err
}
