package differential

import (
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// An excuse is a difference from ext4 that doc/reference/posix.md allows. Nothing else allows one.
type excuse struct {
	quote  string
	remedy remedy
	apply  func(r *run, a *attempt) bool // reports whether it applied
}

type remedy int

const (
	skip    remedy = iota // the call is left out
	prepare               // further calls come first, so that the result is certain
	blur                  // a part of the colony's answer is not compared
	wait                  // the call is repeated until it agrees
	accept                // the results differ, but the call has changed nothing
	mend                  // further calls follow, and make the state the same
)

var excuses = []excuse{{
	quote:  "at the next close, fsync or unlock, otherwise within a second",
	remedy: wait, apply: func(r *run, a *attempt) bool { return a.is(looks) && len(r.unsyncedElsewhere(a)) > 0 },
}, {
	quote:  "Where they overlap, the later commit wins.",
	remedy: prepare, apply: func(r *run, a *attempt) bool {
		independent := a.is(looks|locks) || a.name == "close" || a.name == "fsync" || a.is(opens) && !a.is(changes) && !a.hasFlag("trunc")
		return !independent && r.sync(r.unsyncedElsewhere(a))
	},
}, {
	quote:  "An open file shows other machines' commits within a second",
	remedy: wait, apply: func(r *run, a *attempt) bool { return a.is(looks) && !a.is(opens) && r.behind(a.machine, a.files) },
}, {
	quote:  "An open file shows other machines' commits within a second",
	remedy: prepare, apply: func(r *run, a *attempt) bool { // a copy cannot be repeated
		return a.name == "copy" && r.behind(a.machine, a.files) && r.call(a.calls("fstat", a.args[2])) && r.call(a.calls("readall", a.args[2]))
	},
}, {
	quote:  "An open file shows other machines' commits within a second",
	remedy: blur, apply: func(r *run, a *attempt) bool {
		return !a.is(opens) && a.blurTimes(func(f file) bool { return r.behind(a.machine, []file{f}) })
	},
}, {
	quote:  "`sendfile` and mappings learn of a larger size at the next `stat` or `read`.",
	remedy: prepare, apply: func(r *run, a *attempt) bool {
		return a.is(unchecked) && a.files[0].Size > r.descriptors(a.call)[0].smallest && r.refresh(a)
	},
}, {
	quote:  "They keep the old bytes while their machine is cut off, and once the file is deleted.",
	remedy: prepare, apply: func(r *run, a *attempt) bool { return a.is(unchecked) && a.files[0].Removed && r.refresh(a) },
}, {
	quote:  "`ETXTBSY`, until a moment after that close",
	remedy: wait, apply: func(_ *run, a *attempt) bool { return a.got.Errno == unix.ETXTBSY },
}, {
	quote:  "Each commit advances it by at least a nanosecond.",
	remedy: blur, apply: func(r *run, a *attempt) bool {
		return a.blurTimes(func(f file) bool { return len(r.of([]file{f}, isUnsynced)) > 0 })
	},
}, {
	quote:  "also advances when an extended attribute or an ACL is set to the value that it has",
	remedy: blur, apply: func(r *run, a *attempt) (blurred bool) {
		for i, f := range a.got.Files[:min(len(a.got.Files), len(a.want.Files))] {
			last := r.times[f.ID]
			if r.attributed[f.ID] && a.want.Files[i].Ctime == last[0].Ctime && f.Ctime > last[1].Ctime {
				a.got.Files[i].Ctime, blurred = 0, true
			}
		}
		return blurred
	},
}, {
	quote:  "is set at creation and by `utimensat`, not by reading",
	remedy: blur, apply: func(_ *run, a *attempt) (blurred bool) {
		for i, f := range a.got.Files[:min(len(a.got.Files), len(a.want.Files))] {
			if f.Atime != 0 && f.Atime < clockTimes && a.want.Files[i].Atime > clockTimes {
				a.got.Files[i].Atime, blurred = 0, true
			}
		}
		return blurred
	},
}, {
	quote:  "give `..` no inode number",
	remedy: blur, apply: func(_ *run, a *attempt) bool {
		before := a.got.Text
		a.got.Text = strings.ReplaceAll(before, "lists .. as inode 0xffffffff ", "")
		return a.got.Text != before
	},
}, {
	quote:  "the file position after an append may not be the end of those bytes",
	remedy: mend, apply: func(r *run, a *attempt) bool {
		if a.name != "write" || !r.descriptors(a.call)[0].appends {
			return false
		}
		others := r.of(a.files, func(d *descriptor) bool { return d.machine != a.machine && d.writable })
		return (len(others) > 0 || r.behind(a.machine, a.files)) && r.call(a.calls("seek", a.args[0], 0, "set"))
	},
}, {
	quote:  "`chown` with -1 for both clears nothing, and leaves the ctime alone.",
	remedy: skip, apply: func(_ *run, a *attempt) bool {
		return slices.Equal(append(a.arguments("uid"), a.arguments("gid")...), []string{"-1", "-1"})
	},
}, {
	quote:  "calls that only an owner may make can go by the former owner until the next `stat`",
	remedy: prepare, apply: func(r *run, a *attempt) bool {
		const calls = "chmod fchmod chown fchown utimes setacl setxattr removexattr unlink rmdir rename link flink"
		return slices.Contains(strings.Fields(calls), a.name) && marked(r.chowned, a.files, a.machine) && r.statFirst(a)
	},
}, {
	quote:  "`setxattr` and `removexattr` of an open file can go by its former mode too.",
	remedy: prepare, apply: func(r *run, a *attempt) bool {
		open := r.of(a.files, func(d *descriptor) bool { return d.machine == a.machine })
		return (a.name == "setxattr" || a.name == "removexattr") && len(open) > 0 && marked(r.chmoded, a.files, a.machine) && r.statFirst(a)
	},
}, {
	quote:  "A lock on a directory excludes only programs on the same mount",
	remedy: skip, apply: func(_ *run, a *attempt) bool { return a.is(locks) && a.files[0].Dir && a.machine != 1 },
}, {
	quote:  "Some locks are released just after the last close returns",
	remedy: wait, apply: func(r *run, a *attempt) bool {
		return a.is(locks) && a.got.Errno == unix.EAGAIN && r.released[a.files[0].ID]
	},
}, {
	quote:  "Closing a read-only descriptor does not release a lock that the program took through another descriptor",
	remedy: prepare, apply: func(r *run, a *attempt) bool {
		if a.name != "close" || r.descriptors(a.call)[0].writable {
			return false
		}
		others := r.of(a.files, func(d *descriptor) bool { return d.actor == a.actor && d.slot != a.args[0] && d.posixLock })
		return len(others) > 0 && r.call(a.calls("setlk", others[0].slot, "unlock", 0, 0))
	},
}, {
	quote:  "Only the machine that crashes loses anything: the last second of its unsynced changes",
	remedy: prepare, apply: func(r *run, a *attempt) bool { // the program stands still until the next daemon has them
		return a.name == "crash" && r.sync(r.open)
	},
}, {
	quote:  "gives `ESTALE` to a program that has it open or works in it",
	remedy: skip, apply: func(_ *run, a *attempt) bool {
		relative := slices.ContainsFunc(a.paths(), func(path string) bool { return path[0] != '/' })
		return a.name != "close" && slices.ContainsFunc(a.files, isRemovedDir) || isRemovedDir(a.cwd) && (relative || a.name == "parent")
	},
}, {
	quote:  "follow the old path after another machine has moved or removed a directory on it",
	remedy: accept, apply: func(r *run, a *attempt) bool {
		return (a.name == "getcwd" || a.name == "parent") && r.moved[a.machine]
	},
}}

func isUnsynced(d *descriptor) bool { return d.unsynced }
func isRemovedDir(f file) bool      { return f.Dir && f.Removed }

func (r *run) unsyncedElsewhere(a *attempt) []*descriptor {
	return r.of(a.files, func(d *descriptor) bool { return d.unsynced && d.machine != a.machine })
}

func (r *run) behind(machine int, files []file) bool {
	return len(r.of(files, func(d *descriptor) bool { return d.behind && d.machine == machine })) > 0
}

// refresh calls fstat on the descriptor of a call, if another machine has changed the file.
func (r *run) refresh(a *attempt) bool {
	r.sync(r.unsyncedElsewhere(a))
	return r.behind(a.machine, a.files) && r.call(a.calls("fstat", a.args[0]))
}

// statFirst calls stat on all that an ordinary user's call names.
func (r *run) statFirst(a *attempt) bool {
	if a.user == "root" {
		return false
	}
	for _, slot := range a.arguments("fd") {
		r.call(a.calls("fstat", slot))
	}
	for _, path := range a.paths() {
		r.call(a.calls("lstat", path))
		r.call(a.calls("stat", path))
	}
	return true
}

// sync reports whether there was anything to sync.
func (r *run) sync(descriptors []*descriptor) (synced bool) {
	for _, d := range descriptors {
		if d.unsynced {
			synced = r.call(d.calls("fsync", d.slot))
		}
	}
	return synced
}

func (a *attempt) blurTimes(uncertain func(file) bool) (blurred bool) {
	for i, f := range a.got.Files {
		if f.Ctime != 0 && uncertain(f) {
			a.got.Files[i].Mtime, a.got.Files[i].Ctime, blurred = 0, 0, true
		}
	}
	return blurred
}

func TestExcusesQuoteTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../doc/reference/posix.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range excuses {
		if e.quote == "" || !strings.Contains(string(manual), e.quote) {
			t.Errorf("posix.md does not say %q: quote its new words, or remove the excuse", e.quote)
		}
	}
}
