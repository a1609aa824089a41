package users

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/typed/sheet"
)

// line is one of the file; those without a name, such as comments, stay as they are.
type line struct {
	text, name, hash string
	key              Key // of a line that has one instead of a name
}

// fault says why nobody can log in by this line; empty if somebody can.
func (l *line) fault() string {
	if _, err := bcrypt.Cost([]byte(l.hash)); err == nil {
		return ""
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
	if err == nil {
		data, err = sheet.Text(data)
	}
	if err != nil {
		return nil, err
	}
	var all []line
	for text := range strings.Lines(string(data)) {
		l := line{text: strings.TrimRight(text, "\r\n")}
		if name, hash, ok := strings.Cut(l.text, ":"); ok && !strings.HasPrefix(strings.TrimSpace(name), "#") {
			l.name, l.hash = strings.TrimSpace(name), strings.TrimSpace(hash)
			if key, ok := parseKey(l.name, l.hash); ok {
				l = line{text: l.text, key: key}
			}
		}
		all = append(all, l)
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
		if l.name == "" {
			continue
		}
		if why := l.fault(); why != "" {
			faults = append(faults, fmt.Sprintf("%s, line %d: %s", path, i+1, why))
		}
	}
	return faults, err
}

// Set gives name a password in the file at path, which is made if need be.
func Set(path, name, password string) error {
	if err := Valid(name); err != nil {
		return err
	}
	if password == "" {
		return errors.New("an empty password is none")
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
	if errors.Is(err, bcrypt.ErrPasswordTooLong) {
		return errors.New("a password may have 72 bytes at most")
	}
	if err != nil {
		return err
	}
	return change(path, func(all []line) []line {
		entry := line{text: name + ":" + string(hash), name: name}
		i := slices.IndexFunc(all, func(l line) bool { return l.name == name })
		if i < 0 {
			return append(all, entry)
		}
		all[i] = entry
		return slices.Concat(all[:i+1], without(all[i+1:], name))
	})
}

// Remove takes name and its keys out of the file at path. It reports whether it was there.
func Remove(path, name string) (was bool, err error) {
	err = change(path, func(all []line) []line {
		rest := slices.DeleteFunc(without(all, name), func(l line) bool { return l.key.ID != "" && l.key.User == name })
		was = len(rest) < len(all)
		return rest
	})
	return was, err
}

func without(all []line, name string) []line {
	return slices.DeleteFunc(slices.Clone(all), func(l line) bool { return l.name == name })
}

// Valid finds names that no client can say.
func Valid(name string) error {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r == ':' || r == '#' || r == ' ' || !unicode.IsPrint(r) }) {
		return fmt.Errorf("%q cannot be a user's name: it must have no colon, no # and no space", name)
	}
	return nil
}

func change(path string, f func([]line) []line) error {
	all, err := read(path)
	if err != nil {
		return err
	}
	var text strings.Builder
	for _, l := range f(all) {
		text.WriteString(l.text + "\n")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return config.WriteFile(path, []byte(text.String()), 0o600)
}
