package differential

import (
	"maps"
	"slices"
	"strings"
)

// A descriptor is what the excuses must know of an open file.
type descriptor struct {
	actor
	slot              string
	file              file // on the colony
	writable, appends bool
	unsynced          bool  // it has written since its last fsync
	behind            bool  // another machine has changed the content since this one's last open or lock
	smallest          int64 // size of the file since the open
	locked, posixLock bool  // it has taken any lock, and one of the process
}

// state follows a program as far as the excuses need it.
type state struct {
	open             []*descriptor
	released         map[string]bool // files of which a descriptor was closed after it had taken a lock
	chowned, chmoded map[fileOn]bool // by another machine
	attributed       map[string]bool // files of which an extended attribute was set
	rebooted         map[int]bool    // machines
	moved            map[int]bool    // machines whose directories another machine has moved or removed
}

// fileOn is a file as one machine sees it. An empty ID stands for all that no call has shown yet.
type fileOn struct {
	id      string
	machine int
}

// markElsewhere adds files to a set, for all machines but one.
func markElsewhere(set map[fileOn]bool, files []file, but int) {
	for machine := 1; machine <= machines; machine++ {
		for _, f := range files {
			if machine != but {
				set[fileOn{f.ID, machine}] = true
			}
		}
	}
}

func marked(set map[fileOn]bool, files []file, machine int) bool {
	return slices.ContainsFunc(files, func(f file) bool { return set[fileOn{f.ID, machine}] || set[fileOn{"", machine}] })
}

func newState() state {
	return state{released: map[string]bool{}, chowned: map[fileOn]bool{}, chmoded: map[fileOn]bool{},
		attributed: map[string]bool{}, rebooted: map[int]bool{}, moved: map[int]bool{}}
}

func (s *state) descriptor(who actor, slot string) *descriptor {
	for _, d := range s.open {
		if d.actor == who && d.slot == slot {
			return d
		}
	}
	return nil
}

// descriptors returns those that a call uses. One that is not open is nil.
func (s *state) descriptors(c call) (used []*descriptor) {
	for _, slot := range c.arguments("fd") {
		used = append(used, s.descriptor(c.actor, slot))
	}
	for _, path := range c.paths() {
		if slot, _, found := strings.Cut(path, ":"); found {
			used = append(used, s.descriptor(c.actor, slot))
		}
	}
	return used
}

func (c call) paths() []string { return append(c.arguments("path"), c.arguments("dir")...) }

// possible reports whether the actor of a call lives, and its slots are open or free as it needs
// them. Shrinking and races leave calls for which that is not so.
func (s *state) possible(c call) bool {
	used := s.descriptors(c)
	if s.rebooted[c.machine] || slices.Contains(used, nil) {
		return false
	}
	for _, slot := range c.arguments("slot") {
		if s.descriptor(c.actor, slot) != nil {
			return false
		}
	}
	// Each file system has its own positions in a directory.
	return !slices.Contains([]string{"read", "seek", "sparse"}, c.name) || !used[0].file.Dir
}

// lastCalls end the work of a machine's actors.
func (s *state) lastCalls(machine int) (calls []call) {
	for _, d := range s.open {
		if d.machine == machine {
			calls = append(calls, d.calls("close", d.slot))
		}
	}
	for _, user := range slices.Sorted(maps.Keys(users)) {
		calls = append(calls, actor{user, machine}.calls("exit"))
	}
	return calls
}

// of returns the open descriptors of some files that meet a condition.
func (s *state) of(files []file, meets func(*descriptor) bool) (found []*descriptor) {
	for _, d := range s.open {
		if meets(d) && slices.ContainsFunc(files, func(f file) bool { return f.ID == d.file.ID }) {
			found = append(found, d)
		}
	}
	return found
}

// note takes in a call that has run. files are those that it names.
func (s *state) note(c call, got answer, files []file) {
	for _, slot := range c.arguments("slot") {
		if len(got.Files) > 0 {
			s.open = append(s.open, &descriptor{actor: c.actor, slot: slot, file: got.Files[0], smallest: got.Files[0].Size,
				appends:  c.hasFlag("append"),
				writable: c.hasFlag("wronly") || c.hasFlag("rdwr") || c.name == "tmpfile"})
		}
	}
	for _, d := range s.open {
		for _, f := range files {
			if c.name == "put" { // it truncates first
				f.Size = 0
			}
			if f.ID == d.file.ID {
				d.smallest = min(d.smallest, f.Size)
			}
		}
	}
	if got.Errno != 0 {
		return
	}
	d := new(descriptor)
	if len(c.arguments("fd")) > 0 {
		d = s.descriptors(c)[0]
		files = []file{d.file}
	}
	commits := d.unsynced && (c.name == "fsync" || c.name == "close")
	refreshes := c.is(opens) || c.is(locks) && !c.is(looks) && c.args[1] != "unlock"
	for _, other := range s.of(files, func(*descriptor) bool { return true }) {
		if other.machine != c.machine && (commits || c.is(changes) || c.hasFlag("trunc")) {
			other.behind = true
		}
		if other.machine == c.machine && refreshes && !c.is(changes) {
			other.behind = false
		}
	}
	d.unsynced = d.unsynced && !commits || c.is(buffers)
	d.locked = d.locked || c.is(locks)
	d.posixLock = d.posixLock || c.name == "setlk"
	for _, f := range files {
		s.attributed[f.ID] = s.attributed[f.ID] || c.name == "setxattr" || c.name == "setacl"
	}
	switch c.name {
	case "reboot":
		s.rebooted[c.machine] = true
	case "chown", "fchown":
		markElsewhere(s.chowned, files, c.machine)
	case "chmod", "fchmod", "setacl":
		markElsewhere(s.chmoded, files, c.machine)
	case "setfl":
		d.appends = c.args[1] == "append"
	case "close":
		s.released[d.file.ID] = s.released[d.file.ID] || d.locked
		s.open = slices.DeleteFunc(s.open, func(other *descriptor) bool { return other == d })
	case "rename", "rmdir":
		for machine := 1; machine <= machines; machine++ {
			if machine != c.machine && slices.ContainsFunc(files, func(f file) bool { return f.Dir }) {
				s.moved[machine] = true
			}
		}
	}
}
