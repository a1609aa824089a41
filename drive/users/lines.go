package users

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// line is one of the file; those without a name, such as comments, stay as they are.
type line struct {
	text, name, hash string
	key              Key    // of a line that has one instead of a name
	folder           Folder // likewise
	limits           bool   // it is about a folder, even if malformed: a typing error must open nothing
	odd              string // why it has no effect, or another one than it seems
}

// parse reads one line.
func parse(text string) line {
	l, trimmed := line{text: text}, strings.TrimSpace(text)
	if trimmed == "" || trimmed[0] == '#' {
		return l
	}
	if !utf8.ValidString(text) {
		l.limits = parse(strings.ToValidUTF8(text, "?")).limits
		l.odd = "this line has no effect, because it is not UTF-8; save the file with the encoding UTF-8"
		return l
	}
	name, value, hasColon := strings.Cut(trimmed, ":")
	name, value = strings.TrimSpace(name), strings.TrimSpace(value)
	words := append(strings.Fields(name), "", "")
	user, kind := words[0], words[1]
	key, isKey := parseKey(name, value)
	switch {
	case isKey:
		l.key, l.odd = key, keyFault(key, value)
	case trimmed == noFolder:
		l.limits = true
	case hasColon && (kind == reads || kind == writes) && words[2] == "":
		f := Folder{User: user, Path: path.Clean(value), ReadOnly: kind == reads}
		l.limits = true
		if err := f.Validate(); err != nil {
			l.odd = err.Error()
		} else {
			l.folder = f
		}
	case kind != "" && (strings.HasPrefix(value, "/") || strings.HasPrefix(kind, "/") || strings.HasPrefix(words[2], "/")):
		l.limits, l.odd = true, "this gives no folder; write NAME writes:DIRECTORY or NAME reads:DIRECTORY"
	case kind == SSH && strings.HasPrefix(value, keyAlgoDSA):
		l.odd = accounts.ErrDSA.Error()
	case kind == SSH || !hasColon && (strings.Contains(name, "ssh-") || strings.Contains(name, "ecdsa-")):
		l.odd = "this public key lets nobody in; add it with: honeyant gateway key NAME --ssh FILE"
	case !hasColon || name == "":
		l.odd = "this line lets nobody in; add a user with: honeyant gateway password NAME"
	default:
		l.name, l.hash = name, value
	}
	return l
}

// fault says why nobody can log in by this line; empty if somebody can.
func (l *line) fault() string {
	if _, err := bcrypt.Cost([]byte(l.hash)); err == nil || l.name == "" {
		return l.odd
	}
	if user, ok := strings.CutSuffix(l.name, " "+S3); ok {
		return "this S3 key is malformed and does not work; make a new one: honeyant gateway key " + user
	}
	kind := "this is no bcrypt hash"
	switch {
	case strings.HasPrefix(l.hash, "$apr1$"), strings.HasPrefix(l.hash, "$1$"):
		kind = "an MD5 hash is too easy to guess"
	case strings.HasPrefix(l.hash, "{SHA}"):
		kind = "a SHA-1 hash is too easy to guess"
	}
	return fmt.Sprintf("%s cannot log in: %s; make it by htpasswd -B, or by honeyant gateway password %s", l.name, kind, l.name)
}

// maxFile has room for 100,000 users.
const maxFile = 8 << 20

func read(path string) ([]line, error) {
	info, err := os.Stat(path)
	if err == nil && info.Size() > maxFile {
		return nil, fmt.Errorf("%s is larger than %d MiB; is it the users file?", path, maxFile>>20)
	}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	// One bad line must not lock all users out, so parse refuses it by itself.
	data, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil || bytes.IndexByte(data, 0) >= 0 {
		return nil, fmt.Errorf("%s: %w", path, saved.ErrNotText)
	}
	var all []line
	for text := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))) {
		// Files that were joined have a byte-order mark in the middle.
		all = append(all, parse(strings.TrimPrefix(strings.TrimSuffix(text, "\n"), "\ufeff")))
	}
	return all, nil
}

// Names lists who is in the file at path, none if it is not there.
func Names(path string) ([]string, error) {
	all, err := read(path)
	var names []string
	for _, l := range all {
		if l.name != "" {
			names = append(names, l.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// Faults says which lines of the file at path let nobody in, and why.
func Faults(path string) ([]string, error) {
	all, err := read(path)
	var faults []string
	for i, l := range all {
		if why := l.fault(); why != "" {
			faults = append(faults, fmt.Sprintf("%s, line %d: %s", path, i+1, why))
		}
	}
	return faults, err
}

// Set gives name a password in the file at path, which is made if need be.
func Set(path, name, password string) error {
	if err := accounts.ValidName(name); err != nil {
		return err
	}
	hash, err := accounts.Hash(password)
	if err != nil {
		return err
	}
	return change(path, func(all []line) []line {
		entry := line{text: name + ":" + hash, name: name}
		i := slices.IndexFunc(all, func(l line) bool { return l.name == name })
		if i < 0 {
			return append(all, entry)
		}
		all[i] = entry
		return slices.Concat(all[:i+1], without(all[i+1:], name))
	})
}

// Remove takes name with its keys, drives and folders out of the file at path. It reports whether
// it was there.
func Remove(path, name string) (was bool, err error) {
	err = change(path, func(all []line) []line {
		all, was = removed(all, func(l line) bool {
			return name != "" && (l.name == name || l.key.User == name || l.folder.User == name)
		})
		if !was {
			return all
		}
		return append(withoutMarks(all, name), line{text: namedMark + name + ":"})
	})
	return was, err
}

// removedMark begins a comment that remembers whose password or key was removed.
const removedMark = "# removed: "

// Removed lists who has lost a password or key in the file at path.
func Removed(path string) (names []string, err error) {
	all, err := read(path)
	for _, l := range all {
		if name, ok := strings.CutPrefix(l.text, removedMark); ok {
			names = append(names, name)
		}
	}
	return names, err
}

// MarkRemoved adds name to what Removed lists.
func MarkRemoved(path, name string) error {
	return change(path, func(all []line) []line {
		mark := line{text: removedMark + name}
		return append(slices.DeleteFunc(all, func(l line) bool { return l.text == mark.text }), mark)
	})
}

func remove(path string, match func(line) bool) (was bool, err error) {
	err = change(path, func(all []line) []line {
		all, was = removed(all, match)
		return all
	})
	return was, err
}

func removed(all []line, match func(line) bool) (rest []line, was bool) {
	limited := hasLimits(all)
	rest = slices.DeleteFunc(all, match)
	was = len(rest) < len(all)
	if limited && !hasLimits(rest) {
		rest = append(rest, line{text: noFolder})
	}
	return rest, was
}

func without(all []line, name string) []line {
	return slices.DeleteFunc(slices.Clone(all), func(l line) bool { return l.name == name })
}

// change rewrites the file in one step. Other commands wait meanwhile.
func change(path string, f func([]line) []line) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	made, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	made.Close()
	target, err := filepath.EvalSymlinks(path) // a gateway or command may know it by the other name
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lockDeadline)
	defer cancel()
	release, err := fsutil.TakeLock(ctx, target)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("another command has been changing %s for a minute; end it and try again", path)
	} else if err != nil {
		return err
	}
	defer release()
	all, err := read(path)
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, l := range f(all) {
		text.WriteString(l.text + "\n")
	}
	return config.WriteFile(target, []byte(text.String()), 0o600)
}

// lockDeadline bounds the wait for another command's change.
const lockDeadline = time.Minute
