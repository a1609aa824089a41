// This file checks that a stand-by has the engine and the pinned images. A machine enters the
// record with all its volumes before it first stands by, so no other starts on empty ones.

package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"runtime"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// gatherDeadline is how long a new service waits to hear what the other machines have.
	gatherDeadline = 15 * time.Second
	// longestFetchPause is between tries at an image. Registries limit their number.
	longestFetchPause = 10 * time.Minute
)

// engineCheck is what one check leaves for the next.
type engineCheck struct {
	config   *compose.Config
	readFor  string // the record's images then
	enrolled time.Time

	fetching chan error // not nil during a fetch
	fetched  spec.PinnedImage
	failure  error // of that one
	pause    time.Duration
	again    time.Time
}

func (k *DataWatch) checkProject(ctx context.Context) (checkResult, error) {
	e := &k.engine
	if _, err := exec.LookPath(k.Command[0]); errors.Is(err, exec.ErrNotFound) { // the Host says so
		return checkResult{}, k.enrolWithout(ctx)
	}
	ranBefore, err := k.noteOlderOwner(ctx)
	if err != nil {
		return checkResult{}, err
	}
	if err := compose.Ping(ctx); err != nil {
		return lacking("Docker does not answer: "+err.Error(), "Run there: systemctl start docker"), nil
	}
	if k.isApp() {
		return k.checkApp(ctx)
	}
	if keys := fmt.Sprint(slices.Sorted(maps.Keys(k.record.Load().Images))); e.config == nil || keys != e.readFor {
		e.readFor = keys
		e.config, err = k.line().Read(ctx)
	}
	if err != nil {
		return unreadable(k.Dir, err), nil
	}
	if e.enrolled.IsZero() {
		if err := k.enrol(ctx); err != nil {
			return checkResult{}, err
		}
		e.enrolled = time.Now()
	}
	v, err := k.checkOthers(ctx, ranBefore)
	if err != nil || !v.ready {
		return v, err
	}
	tags := map[string]string{}
	for name, service := range e.config.Services {
		tags[imageKey(name, service)] = service.Tag
	}
	return k.checkImages(ctx, tags)
}

func unreadable(dir string, err error) checkResult {
	return lacking("Compose cannot read the project: "+err.Error(), "Install Compose there, or mend the files in "+dir)
}

// Settled reports whether the record has what the machine's leftover containers tell.
func (k *DataWatch) Settled() bool {
	return k.record.Load() != nil && (k.line() == nil || !k.engine.enrolled.IsZero())
}

// enrolWithout is for a machine without Docker, so that the others do not wait for it.
func (k *DataWatch) enrolWithout(ctx context.Context) error {
	if r := k.record.Load(); slices.Contains(r.Enrolled, k.Self.ID) || r.Last.ID == k.Self.ID {
		return nil
	}
	return k.edit(ctx, func(r *spec.DataRecord) { spec.IncludeWord(&r.Enrolled, k.Self.ID) })
}

// noteOlderOwner records an owner whose runner does not do that itself.
func (k *DataWatch) noteOlderOwner(ctx context.Context) (ranBefore bool, _ error) {
	o, err := k.owner(ctx)
	unknown := func(r *spec.DataRecord) bool {
		return o.Node != "" && o.Holder == failover.Holder && r.Last.ID != o.Node && !slices.Contains(r.Enrolled, o.Node)
	}
	if err != nil || !unknown(k.record.Load()) {
		return o.Epoch != 0, err
	}
	return true, k.edit(ctx, func(r *spec.DataRecord) {
		if unknown(r) {
			r.Last = spec.DataMachine{ID: o.Node, Name: cmp.Or(o.Name, o.Node)}
		}
	})
}

// enrol offers this machine's volumes and images, unless another has run the service since.
func (k *DataWatch) enrol(ctx context.Context) error {
	items, _, err := k.scanStores(ctx, k.engine.config, k.record.Load())
	if err != nil {
		return err
	}
	mounted, err := k.project().Stores(ctx)
	if err != nil {
		return err
	}
	for _, s := range mounted { // only its container knows an anonymous volume
		if _, _, anonymous := compose.CutAnonymous(s.Volume); anonymous && !k.holds(s.Volume) {
			items = append(items, spec.DataItem{On: k.Self, Path: s.Path, Volume: s.Volume, Name: s.Name})
		}
	}
	items = slices.DeleteFunc(items, func(i spec.DataItem) bool { return !hasFiles(i.Path) })
	if r := k.record.Load(); !slices.Contains(r.Enrolled, k.Self.ID) {
		layers, _ := k.layerItems(ctx, r) // such containers are kept in any case
		items = append(items, layers...)
	}
	pins := map[string]spec.PinnedImage{}
	for name, service := range k.engine.config.Services {
		image, err := compose.FindImage(ctx, service.Tag)
		if err != nil {
			return err
		}
		if image != nil {
			pins[imageKey(name, service)] = k.pinOf(image)
		}
	}
	return k.edit(ctx, func(r *spec.DataRecord) { k.offer(r, items, pins) })
}

func (s *Service) offer(r *spec.DataRecord, items []spec.DataItem, pins map[string]spec.PinnedImage) {
	known := slices.Contains(r.Enrolled, s.Self.ID)
	spec.IncludeWord(&r.Enrolled, s.Self.ID)
	if known || r.Last.ID != "" && r.Last.ID != s.Self.ID {
		return
	}
	for _, item := range items {
		// A path that each machine has must not keep all from starting.
		if item.Volume != "" || !slices.ContainsFunc(r.Local, func(i spec.DataItem) bool { return i.Path == item.Path }) {
			r.Add(item)
		}
	}
	if _, barred := r.Bars(s.Self); barred {
		return
	}
	for key, pin := range pins {
		old, pinned := r.Images[key]
		if !pinned || len(r.Local) > 0 || r.Last.ID != "" || pin.Built.After(old.Built) {
			r.Images[key] = pin
		}
	}
}

// checkOthers waits for the machines that may have volumes, and have not said so.
func (k *DataWatch) checkOthers(ctx context.Context, ranBefore bool) (checkResult, error) {
	r := k.record.Load()
	if slices.Contains(r.Enrolled, r.Last.ID) {
		return checkResult{ready: true}, nil
	}
	stores := k.unsettled(k.engine.config, r)
	await := func(m spec.DataMachine) (checkResult, error) {
		return k.awaiting(ctx, m, fmt.Sprintf("an older Honeyant may have left its data on the disk of %s: %s", m.Name,
			cmp.Or(stores[0].Path, "the volume "+stores[0].Volume)))
	}
	switch {
	case r.Last.ID != "" && len(stores) > 0:
		return await(r.Last)
	case r.Last.ID != "":
		return checkResult{ready: true}, nil
	}
	var machines []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, k.call, &machines)
	for _, m := range machines {
		switch {
		case !m.Report.Allowed.Services || slices.Contains(r.Enrolled, m.ID):
		case m.Up && time.Since(k.engine.enrolled) < gatherDeadline:
			return checkResult{}, nil
		case ranBefore && len(stores) > 0:
			v, err := await(spec.DataMachine{ID: m.ID, Name: m.Name})
			v.lacks[0].Do = fmt.Sprintf("Start and upgrade %s. Or, if it has none: %s", m.Name, k.step("--abandon", m.Name))
			return v, err
		}
	}
	return checkResult{ready: true}, err
}

// checkImages takes the names of the images by their keys. It then checks what else is needed.
func (k *DataWatch) checkImages(ctx context.Context, tags map[string]string) (checkResult, error) {
	r, config := k.record.Load(), k.engine.config
	k.engine.collect()
	v := checkResult{ready: true, tried: true}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		pin, pinned := r.Images[key]
		if !pinned {
			v.tried = false
			continue
		}
		image, err := k.findPinned(ctx, key, tags[key], pin)
		if err != nil {
			return lacking("Docker does not answer: "+err.Error(), "Run there: systemctl restart docker"), nil
		}
		if image == nil {
			return k.awaitImage(ctx, key, pin)
		}
		v.tried = v.tried && pin.Arch == runtime.GOARCH // the engine also pulls what it cannot run
	}
	k.engine.fetched = spec.PinnedImage{}
	if config == nil { // the release is not installed yet
		return checkResult{ready: true}, nil
	}
	for _, need := range config.Unmet(ctx) {
		v.tried = false
		v.doubts = append(v.doubts, spec.Problem{Text: "the project needs " + need, Do: "Provide it there"})
	}
	for _, store := range config.Stores() {
		var missing string
		if store.ReadOnly && !spec.KeyWithin(store.Path, r.Moved...) && onDisk(store.Path) && !exists(store.Path) {
			missing = store.Path
		}
		if store.External && !slices.Contains(r.Moved, store.Volume) {
			if found, err := compose.FindVolume(ctx, store.Name); found == nil && err == nil {
				missing = "the external volume " + store.Name
			}
		}
		if missing != "" {
			v.tried = false
			v.doubts = append(v.doubts, spec.Problem{Text: fmt.Sprintf("the project mounts %s, which is missing", missing), Do: "Create it there"})
		}
	}
	return v, nil
}

// collect takes the outcome of a fetch that has ended.
func (e *engineCheck) collect() {
	select {
	case e.failure = <-e.fetching:
		e.fetching = nil
		e.pause = wait.Next(e.pause, checkPace, longestFetchPause)
		e.again = time.Now().Add(e.pause)
	default:
	}
}

// awaitImage fetches one image at a time, beside the reports.
func (k *DataWatch) awaitImage(ctx context.Context, key string, pin spec.PinnedImage) (checkResult, error) {
	e := &k.engine
	if e.fetching == nil && pin != e.fetched {
		e.fetched, e.failure, e.pause, e.again = pin, nil, 0, time.Time{}
	}
	if e.fetching == nil && time.Now().After(e.again) {
		done := make(chan error, 1)
		e.fetching = done
		go func() { done <- k.fetch(ctx, key, pin) }()
	}
	runs, err := runsElsewhere(ctx, &k.Service)
	runs = runs || (k.record.Load().Last.ID == "" || k.Release.InCopies()) && time.Since(e.enrolled) < gatherDeadline
	if e.failure == nil || runs && errors.Is(e.failure, errNotSaved) {
		v := lacking(fmt.Sprintf("the image %s is being fetched", key), waitStep)
		v.fetching = true
		return v, err
	}
	text := fmt.Sprintf("the image %s, as the service has run it, cannot be fetched: %v", key, e.failure)
	if runs {
		return lacking(text, "It is tried again. Check the network and the free space there: docker system df"), err
	}
	return lacking(text, "Bring a machine back that has it. Or take any image of that name: "+k.step("--abandon", key)), err
}

func runsElsewhere(ctx context.Context, s *Service) (bool, error) {
	if s.Release.InCopies() {
		nodes, err := answeringCopies(ctx, s)
		return len(nodes) > 0, err
	}
	o, err := s.owner(ctx)
	return o.Node != "" && !o.Silent && !o.Mine, err
}
