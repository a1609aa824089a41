package mounts

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/fuse"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/wait"
)

// mountsFile remembers the mounts over restarts of the daemon.
const mountsFile = "mounts.json"

// The pause between attempts to mount doubles from firstPause to longestPause.
const (
	firstPause   = 100 * time.Millisecond
	longestPause = 5 * time.Second
)

// rememberedMount is a line of mountsFile.
type rememberedMount struct {
	Volume string `json:"volume"`
	Path   string `json:"path"`
	fuse.Allow
}

// wantedMount is a configured mount that is missing.
type wantedMount struct {
	rememberedMount
	first bool      // it only stands in the configuration and was never there: it must not hide anything
	taken bool      // somebody unmounted it while the daemon ran: it comes back when it is asked for, or with the next daemon
	since time.Time // when it was missed first
	fault error     // of the last attempt; nil: there was none yet
}

func (w *wantedMount) reason() string {
	switch {
	case w.taken:
		return "somebody has unmounted it"
	case w.fault == nil:
		return "it is being mounted"
	}
	return honeyant.Plain(w.fault)
}

// Expect loads the configured mounts and guards their directories until they are mounted.
func (m *Table) Expect(ctx context.Context) {
	m.findLeft()
	m.recallWanted()
	m.mu.Lock()
	for _, c := range m.o.Config.Mounts {
		if path := filepath.Clean(c.Path); m.wanted[path] == nil {
			m.wanted[path] = &wantedMount{rememberedMount: rememberedMount{Volume: c.Volume, Path: path, Allow: fuse.Allow{SetUID: c.SetUID, Devices: c.Devices}}, first: true, since: time.Now()}
		}
	}
	wanted := maps.Clone(m.wanted)
	m.mu.Unlock()
	if err := m.outliving.dropBut(func(path string) bool { return wanted[path] != nil }); err != nil {
		m.o.Log.Warn("cannot end a mount of the last daemon", "error", err)
	}
	if err := abortOrphans(m, wanted); err != nil {
		m.o.Log.Warn("cannot end a mount of a killed holder; run umount -f on it", "error", err)
	}
	m.resumed() // a holder whose minute is over would end the next new mount
	for path, w := range wanted {
		if w.first || m.outliving.isLeft(path) {
			continue
		}
		if err := fuse.Guard(ctx, path, m.o.Log); err != nil && !errors.Is(err, honeyant.NotExist) {
			m.o.Log.Warn("cannot guard the mount point; programs may write to the local disk until it is mounted", "path", path, "error", err)
		}
	}
}

// want reports whether path is to be mounted, and whether it was before.
func (m *Table) want(path string) (wanted, before bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.wanted[path]
	return w != nil, w != nil && !w.first
}

// stillWanted reports whether nobody has mounted or unmounted path since it was missed.
func (m *Table) stillWanted(path string) bool {
	wanted, _ := m.want(path)
	return wanted
}

// Run mounts the missing mounts, retrying for as long as the daemon runs.
func (m *Table) Run(ctx context.Context) {
	pause := firstPause
	for {
		var again <-chan time.Time
		if m.bringBack(ctx) {
			again = time.After(pause)
			pause = wait.Next(pause, firstPause, longestPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-m.missed:
			pause = firstPause
		case <-again:
		}
	}
}

// bringBack tries each missing mount once, and reports whether any is still missing.
func (m *Table) bringBack(ctx context.Context) (missing bool) {
	m.mu.Lock()
	wanted := maps.Clone(m.wanted)
	m.mu.Unlock()
	for _, path := range slices.Sorted(maps.Keys(wanted)) {
		if w := wanted[path]; w.taken || !m.stillWanted(path) || ctx.Err() != nil {
			continue
		}
		if err := m.Add(ctx, Request{Path: path, Allow: wanted[path].Allow}); err != nil && m.failed(path, err) {
			missing = true
		}
	}
	return missing
}

// failed records why a mount failed, and reports whether it is still wanted.
func (m *Table) failed(path string, err error) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.wanted[path]
	if w == nil {
		return false
	}
	if w.fault == nil || honeyant.Plain(w.fault) != honeyant.Plain(err) {
		m.o.Log.Warn("cannot mount; retrying", "path", path, "error", err)
	}
	w.fault = err
	return true
}

// watch notices the end of a mount's connection.
func (m *Table) watch(path string, one *mounted) {
	<-one.fuse.Done()
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.apart, one)
	if m.list[path] == one {
		m.miss(path, one, !one.fuse.Mounted())
	}
}

// look detects mounts removed by umount(8). Their connection lasts while a file is open or another
// mount namespace has a copy.
func (m *Table) look() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for path, one := range m.list {
		if !one.fuse.Mounted() {
			m.apart[one] = struct{}{}
			m.miss(path, one, true)
		}
	}
}

// miss records that a mount was unmounted or lost its connection. mu is held.
func (m *Table) miss(path string, one *mounted, taken bool) {
	delete(m.list, path)
	if one.once || m.closed {
		return
	}
	w := &wantedMount{rememberedMount: rememberedMount{one.volume, path, one.allow}, taken: taken, since: time.Now()}
	m.wanted[path] = w
	if taken {
		m.o.Log.Warn("the colony was unmounted; run `honeyant mount` to restore it, or `honeyant umount` to remove it permanently", "path", path)
		return
	}
	m.o.Log.Warn("the kernel has ended a mount; mounting it again", "path", path)
	wait.Wake(m.missed)
}

// remember saves the present and wanted mounts for the next start.
func (m *Table) remember() error {
	m.recallWanted()
	m.mu.Lock()
	all := map[string]rememberedMount{}
	for path, w := range m.wanted {
		if !w.first {
			all[path] = w.rememberedMount
		}
	}
	for path, one := range m.list {
		delete(all, path)
		if !one.once {
			all[path] = rememberedMount{one.volume, path, one.allow}
		}
	}
	m.mu.Unlock()
	list := []rememberedMount{}
	for _, path := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[path])
	}
	return writeMounts(m.o.Dir, list)
}

func writeMounts(dir string, list []rememberedMount) error {
	data, err := json.MarshalIndent(list, "", "  ")
	if err != nil {
		return err
	}
	return config.WriteFile(filepath.Join(dir, mountsFile), append(data, '\n'), 0o600)
}

// readMounts reads what writeMounts wrote; nothing if there is no file.
func readMounts(dir string) (list []rememberedMount, err error) {
	data, err := os.ReadFile(filepath.Join(dir, mountsFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	return list, err
}

// Forget removes path from the saved mounts while no daemon runs in dir. It reports whether
// the mount was saved.
func Forget(dir, path string) (remembered bool, err error) {
	if _, err := os.Stat(filepath.Join(dir, mountsFile)); err != nil {
		return false, nil // nor may the directory be made
	}
	d, err := config.OpenDir(dir) // so that none begins meanwhile
	if err != nil {
		return false, err
	}
	defer d.Close()
	list, err := readMounts(dir)
	if err != nil {
		return false, err
	}
	left := slices.DeleteFunc(slices.Clone(list), func(r rememberedMount) bool { return r.Path == path })
	if len(left) == len(list) {
		return false, nil
	}
	return true, writeMounts(dir, left)
}

// recallWanted loads the saved mounts, once and before they are overwritten.
func (m *Table) recallWanted() {
	m.recall.Do(func() {
		wanted := map[string]*wantedMount{}
		list, err := readMounts(m.o.Dir)
		if err != nil {
			m.o.Log.Warn("cannot read the saved mounts; run honeyant mount again", "file", mountsFile, "error", err)
		}
		for _, r := range list {
			wanted[r.Path] = &wantedMount{rememberedMount: r, since: time.Now()}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.wanted = wanted
	})
}

// Missing lists the wanted mounts that are not mounted.
func (m *Table) Missing() []api.MissingMount {
	m.look()
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []api.MissingMount
	for _, path := range slices.Sorted(maps.Keys(m.wanted)) {
		w := m.wanted[path]
		list = append(list, api.MissingMount{Path: path, Since: w.since, Reason: w.reason(), Unmounted: w.taken})
	}
	return list
}

// mostBeneath caps the count of files hidden under a mount.
const mostBeneath = 1000

// tellBeneath logs and counts the files hidden under a mount.
func (m *Table) tellBeneath(path string) int {
	names := fuse.Beneath(path, mostBeneath)
	if len(names) > 0 {
		m.o.Log.Warn("the mount hides files that programs wrote while it was absent", "path", path, "count", len(names), "first", names[0], "see", m.o.SeeBeneath(path))
	}
	return len(names)
}
