// Package users knows who may log in at the gateway: names and bcrypt hashes in a file, one
// NAME:HASH a line, as `htpasswd -B` writes them too. A changed file counts from the next login on.
package users

import (
	"cmp"
	"context"
	"crypto/rand"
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
	path string
	turn chan struct{} // one hash is worked out at a time: guessing must not take the machine

	mu      sync.Mutex  // guards the rest
	info    fs.FileInfo // of the file as it was read
	folders []Folder
	limited bool // to folders
	hashes  map[string]string
	keys    map[string][]Key  // by ID; users may share a key of SSH
	good    map[string]sum    // by name: what was right last, since clients say it with each request
	wrong   map[sum]time.Time // until when wrong passwords of a guesser count
	tried   map[try]time.Time // until when a wrong password is remembered
	took    time.Duration     // the last hash
}

type sum = [sha256.Size]byte

// try is a wrong password that somebody with a name at an address has said.
type try struct{ who, said sum }

// remembered is how long a wrong password is known after it was said last. A phone that still has
// the old one says it again and again: that is one guess, and does not shut out the laptop beside
// it.
const remembered = 10 * time.Minute

// guesser is who says a password: somebody with a name at an address, and whoever is at the
// address.
type guesser [2]sum

// Open is for the file at path, which need not be there yet: then nobody may log in.
func Open(path string) *File {
	return &File{path: path, turn: make(chan struct{}, 1), good: map[string]sum{}, wrong: map[sum]time.Time{}, tried: map[try]time.Time{}}
}

// Path returns where the file is.
func (f *File) Path() string { return f.path }

// patience bounds how long a login waits for others.
const patience = 10 * time.Second

// Whoever was wrong maxWrong times in a row waits until each has been forgiven: ten guesses a
// minute for a name. An address has atAll times as many, or it could keep the machine busy with
// ever new names. Those who are in the file have their own ten even then: nobody shuts out the
// others behind the same address.
const (
	maxWrong = 10
	forgiven = 6 * time.Second
	atAll    = 10
)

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
	net, said := network(from), sha256.Sum256([]byte(hash+"\x00"+password))
	who := guesser{sha256.Sum256([]byte(net + "\x00" + name)), sha256.Sum256([]byte(net))}
	r, err := f.recall(who, name, said)
	if r.over || err != nil {
		return r.right, err
	}
	if r.crowded && !known {
		f.pretend(ctx)
		return false, ErrGuessing
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return false, fmt.Errorf("too many logins at once: %w", ctx.Err())
	}
	if !r.counted { // a client's first requests come together, and so do guesses
		if r, err = f.recall(who, name, said); r.over || err != nil {
			return r.right, err
		}
	}
	began := time.Now()
	right := bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil && known
	f.mu.Lock()
	defer f.mu.Unlock()
	f.took = time.Since(began)
	switch {
	case right:
		f.good[name] = said
		return true, nil
	case !r.counted:
		f.count(who, said)
	}
	if r.crowded { // as for names that are not there
		return false, ErrGuessing
	}
	return false, nil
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

// network returns what one guesser has: an address of IPv4, 64 bits of IPv6.
func network(from netip.Addr) string {
	if from = from.Unmap(); from.Is6() {
		if prefix, err := from.Prefix(64); err == nil {
			return prefix.String()
		}
	}
	return from.String()
}

// memory is what is known of a password without working out its hash.
type memory struct {
	over    bool // right says all
	right   bool
	counted bool // it is wrong, and was counted
	crowded bool // the address has had its guesses
}

// recall judges a password by the one that was right last, and by those that were wrong. One that
// is not right is counted at once: many that come together must not all be tried here.
func (f *File) recall(who guesser, name string, said sum) (m memory, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if until, ok := f.tried[try{who[0], said}]; ok && time.Now().Before(until) {
		f.tried[try{who[0], said}] = time.Now().Add(remembered)
		return memory{over: true}, nil
	}
	full := func(who sum) bool { return time.Until(f.wrong[who]) > (maxWrong-1)*forgiven }
	if full(who[0]) {
		return m, ErrGuessing
	}
	m.crowded = full(who[1])
	good, known := f.good[name]
	if known && subtle.ConstantTimeCompare(good[:], said[:]) == 0 {
		f.count(who, said)
		m.counted = true
		return m, nil
	}
	m.over, m.right = known, known
	return m, nil
}

// count notes a wrong password; the caller holds mu. Since each costs a hash there are never many.
func (f *File) count(who guesser, said sum) {
	f.tried[try{who[0], said}] = time.Now().Add(remembered)
	maps.DeleteFunc(f.tried, func(_ try, end time.Time) bool { return end.Before(time.Now()) })
	now := time.Now()
	maps.DeleteFunc(f.wrong, func(_ sum, end time.Time) bool { return end.Before(now) })
	for i, wait := range [...]time.Duration{forgiven, forgiven / atAll} {
		end, ok := f.wrong[who[i]]
		if !ok {
			end = now
		}
		f.wrong[who[i]] = end.Add(wait)
	}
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
		f.hashes, f.keys = nil, nil // the folders stay: a lost file must open nothing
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
	for _, l := range all {
		if l.name != "" && l.fault() == "" { // others let nobody in, and would answer at once
			f.hashes[l.name] = l.hash
		}
		if l.key.ID != "" {
			f.keys[l.key.ID] = append(f.keys[l.key.ID], l.key)
		}
	}
	clear(f.good)
	return nil
}

// Logins returns the users who have a password, or a key that counts.
func (f *File) Logins(counts func(Key) bool) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.refresh()
	names := slices.Collect(maps.Keys(f.hashes))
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

// Made answers a password that nobody can guess and everybody can type.
func Made() string {
	text := strings.ToLower(rand.Text())
	return text[:5] + "-" + text[5:10] + "-" + text[10:15] + "-" + text[15:20]
}
