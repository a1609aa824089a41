// Package users knows who may log in at the gateway: names and bcrypt hashes in a file, one
// NAME:HASH a line, as `htpasswd -B` writes them too. A changed file counts from the next login on.
package users

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/crypto/bcrypt"
)

// DefaultFile returns the file where nobody names another: the machine's for root, one's own
// otherwise.
func DefaultFile(uid int, getenv func(string) string) string {
	if uid == 0 {
		return "/etc/honeyant/gateway-users"
	}
	dir := cmp.Or(getenv("XDG_CONFIG_HOME"), filepath.Join(getenv("HOME"), ".config"))
	return filepath.Join(dir, "honeyant", "gateway-users")
}

// File checks passwords against the file at a path. Made by Open; safe for concurrent use.
type File struct {
	path    string
	guesses *GuessCounter
	turn    chan struct{} // one hash is worked out at a time: guessing must not take the machine

	mu      sync.Mutex  // guards the rest
	info    fs.FileInfo // of the file as it was read
	folders []Folder
	limited bool // to folders
	hashes  map[string]string
	names   []string // of hashes, sorted once: each request asks for them
	marks   marks
	admins  map[string]bool
	keys    map[string][]Key // by ID; users may share a key of SSH
	good    map[string]sum   // by name: what was right last, since clients say it with each request
	took    time.Duration    // the last hash
}

type sum = [sha256.Size]byte

// Open is for the file at path, which need not be there yet: then nobody may log in.
func Open(path string) *File {
	return &File{path: path, turn: make(chan struct{}, 1), good: map[string]sum{}, guesses: GuessAt(path)}
}

// Path returns where the file is.
func (f *File) Path() string { return f.path }

// patience bounds how long a login waits for others.
const patience = 10 * time.Second

// ErrGuessing answers all passwords, also the right one, after too many wrong ones from the same
// address.
var ErrGuessing = errors.New("too many wrong passwords; wait a minute")

// stranger is the hash for names that are not there if there are none at all.
const stranger = "$2a$10$FBG5rfpsd3yu6idz6GWor.IyjtbZgeNcUX5Oma4dUh0rfCG39LYlm"

// Check reports whether the password is that of name. from is the client's address.
func (f *File) Check(ctx context.Context, from netip.Addr, name, password string) (bool, error) {
	hash, known, err := f.hash(name)
	if err != nil {
		return false, err
	}
	// With the hash, a password that was wrong is judged anew after a change.
	salted := hash + "\x00" + password
	a := attempt{name: name, known: known, said: sha256.Sum256([]byte(salted)), guess: NewGuessCounter(from, name, salted)}
	r := f.recall(a)
	if !r.over {
		r = f.compare(ctx, a, r, hash, password)
		if r.right { // the file may have changed during the wait and the hash
			now, stillKnown, err := f.hash(name)
			return err == nil && stillKnown && now == hash, err
		}
	}
	if r.crowded && !known {
		f.pretend(ctx)
	}
	return r.right, r.err
}

// attempt is a password that is said for a name.
type attempt struct {
	name  string
	known bool // the name is in the file
	said  sum
	guess Guess
}

// attemptResult is what is known of an attempt.
type attemptResult struct {
	over    bool // right and err say all
	right   bool
	err     error
	counted bool // it is wrong, and was counted
	crowded bool // the address has had its guesses
}

// compare works out the hash, once it is this attempt's turn.
func (f *File) compare(ctx context.Context, a attempt, r attemptResult, hash, password string) attemptResult {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return attemptResult{err: fmt.Errorf("too many logins at once: %w", ctx.Err())}
	}
	if !r.counted { // a client's first requests come together, and so do guesses
		r = f.recall(a)
	}
	if r.over {
		return r
	}
	began := time.Now()
	right := bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil && a.known
	f.mu.Lock()
	defer f.mu.Unlock()
	f.took = time.Since(began)
	if right {
		f.good[a.name] = a.said
		return attemptResult{right: true}
	}
	if !r.counted {
		f.guesses.Lock()
		f.guesses.Count(a.guess)
		f.guesses.Unlock()
	}
	if r.crowded { // as for names that are not there
		return attemptResult{err: ErrGuessing}
	}
	return attemptResult{}
}

// pretend takes as long as a hash, so that nobody learns which names there are.
func (f *File) pretend(ctx context.Context) {
	f.mu.Lock()
	took := f.took
	f.mu.Unlock()
	select {
	case <-time.After(took):
	case <-ctx.Done():
	}
}

// recall judges a password by the one that was right last, and by those that were wrong. One that
// is not right is counted at once: many that come together must not all be tried here. Names in the
// file keep their own guesses at a crowded address, so that nobody shuts out the others behind it.
func (f *File) recall(a attempt) attemptResult {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.guesses.Lock()
	defer f.guesses.Unlock()
	crowded := f.guesses.Crowded(a.guess)
	good, loggedIn := f.good[a.name]
	switch {
	case f.guesses.Repeated(a.guess):
		f.guesses.Count(a.guess)
		return attemptResult{over: true}
	case f.guesses.Exhausted(a.guess):
		return attemptResult{over: true, err: ErrGuessing}
	case crowded && !a.known:
		return attemptResult{over: true, err: ErrGuessing, crowded: true}
	case !loggedIn:
		return attemptResult{crowded: crowded}
	case subtle.ConstantTimeCompare(good[:], a.said[:]) == 1:
		return attemptResult{over: true, right: true}
	}
	f.guesses.Count(a.guess)
	return attemptResult{counted: true, crowded: crowded}
}

// hash answers a user's, from the file as it is now. A name that is not there gets somebody else's,
// so that it takes as long.
func (f *File) hash(name string) (hash string, known bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.refresh(); err != nil {
		return "", false, err
	}
	if hash, known = f.hashes[name]; known {
		return hash, true, nil
	}
	for _, hash := range f.hashes {
		return hash, false, nil
	}
	return stranger, false, nil
}

// unchanged compares two states of a file. Only the ctime shows a copy that kept the mtime.
func unchanged(was, now fs.FileInfo) bool {
	ctime := func(i fs.FileInfo) syscall.Timespec { return i.Sys().(*syscall.Stat_t).Ctim }
	return os.SameFile(was, now) && was.Size() == now.Size() && was.ModTime().Equal(now.ModTime()) && ctime(was) == ctime(now)
}

// refresh reads the file if it has changed. The caller holds mu.
func (f *File) refresh() error {
	info, err := os.Stat(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		f.hashes, f.names, f.keys = nil, nil, nil // the folders stay: a lost file must open nothing
		clear(f.good)
		return nil
	}
	if err != nil || f.hashes != nil && unchanged(f.info, info) {
		return err
	}
	all, err := read(f.path)
	if err != nil {
		return err
	}
	f.hashes, f.keys, f.info = map[string]string{}, map[string][]Key{}, info
	f.folders, f.limited = foldersOf(all), hasLimits(all)
	f.marks = marksOf(all)
	f.admins = map[string]bool{}
	for _, l := range all {
		if name, ok := strings.CutPrefix(l.text, adminMark); ok {
			f.admins[name] = true
		}
		if l.name != "" && l.fault() == "" { // others let nobody in, and would answer at once
			f.hashes[l.name] = l.hash
		}
		if l.key.ID != "" {
			f.keys[l.key.ID] = append(f.keys[l.key.ID], l.key)
		}
	}
	f.names = slices.Sorted(maps.Keys(f.hashes))
	clear(f.good)
	return nil
}

// Logins returns the users who have a password, or a key that counts.
func (f *File) Logins(counts func(Key) bool) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.refresh()
	names := slices.Clone(f.names)
	for _, keys := range f.keys {
		for _, k := range keys {
			if counts(k) {
				names = append(names, k.User)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// Unchanged returns a function that reports whether name's password is still what it is now.
// Sessions that last long ask it.
func (f *File) Unchanged(name string) func() bool {
	was, wasKnown, _ := f.hash(name)
	return func() bool {
		now, known, err := f.hash(name)
		return err == nil && known == wasKnown && (!known || now == was)
	}
}
