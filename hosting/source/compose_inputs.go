// This file packs an outline of a project's tree, so that Compose can read the project away from
// its directory. It interprets no file.

package source

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

const (
	// MaxComposeBytes bounds a Compose file. To parse one can take forty times its size.
	MaxComposeBytes = 1 << 20
	// maxExtraBytes bounds the files that are sent ahead because a Compose file may name them.
	maxExtraBytes = 4 << 20
)

var (
	// codeOrMedia are most files of a large tree, and none that Compose reads.
	codeOrMedia = lazyregexp.New(`\.([cm]?[jt]sx?|map|php|pyc?|rb|go|java|class|[ch]|s?css|html|md|png|jpe?g|gif|svg|webp|woff2?|[mp]o)$`)
	mayBeNamed  = lazyregexp.New(`\.(ya?ml|env)$|(^|/)\.env\.[^/]*$`)
)

// Outline makes a tree's directories and links, and has file make those files that Compose may
// read. What exists already stays.
func Outline(root *os.Root, entries []manifest.Entry, file func(manifest.Entry) error) error {
	for _, e := range entries {
		var err error
		switch {
		case e.IsDir():
			err = root.Mkdir(e.Path, 0o700)
		case e.Target != "":
			err = root.Symlink(e.Target, e.Path)
		case !codeOrMedia.MatchString(e.Path):
			err = file(e)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// CheckComposeSize refuses a file above the limit.
func CheckComposeSize(name string, text []byte) error {
	if len(text) > MaxComposeBytes {
		return fmt.Errorf("%s has more than the %d MiB that a Compose file may have; move large contents into files of their own", name, MaxComposeBytes>>20)
	}
	return nil
}

func (r *Request) packProject() error {
	names, err := ComposeFiles(r.Source, dotenv.Skim(r.Checkout.DotEnv, r.Env))
	if err != nil {
		return err
	}
	needed := names
	if r.Env != nil { // only the receiver knows whether the .env counts
		needed, err = ComposeFiles(r.Source, r.Env)
	}
	if err != nil {
		return err
	}
	r.Compose = map[string][]byte{}
	var namesOthers bool
	for _, name := range slices.Concat(needed, names, []string{FindCompose(r.Source)}, strings.Fields(overrides)) { // some may stay behind
		if r.Commit != "" && LeadsOutside(r.Source, filepath.Clean(name)) {
			return fmt.Errorf("the Compose file %s is outside the deployed directory, so the commit does not have it; change COMPOSE_FILE", name)
		}
		text, err := readComposeFile(r.Source, name)
		if err != nil && slices.Contains(needed, name) {
			return err
		}
		if err == nil {
			r.Compose[name] = text
		}
		namesOthers = namesOthers || bytes.Contains(text, []byte("include")) || bytes.Contains(text, []byte("extends"))
	}
	if namesOthers {
		r.packExtras()
	}
	return nil
}

func readComposeFile(dir, name string) ([]byte, error) {
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", name, err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, MaxComposeBytes+1))
	return text, errors.Join(err, CheckComposeSize(name, text))
}

// ComposeMayRead reports whether a project may name the file, as an include or an env_file.
func ComposeMayRead(e manifest.Entry) bool { return e.Sum != "" && mayBeNamed.MatchString(e.Path) }

// packExtras begins at the top of the tree.
func (r *Request) packExtras() {
	entries := slices.DeleteFunc(slices.Clone(r.Manifest.Entries), func(e manifest.Entry) bool { return !ComposeMayRead(e) })
	slices.SortStableFunc(entries, func(a, b manifest.Entry) int { return strings.Count(a.Path, "/") - strings.Count(b.Path, "/") })
	room := int64(maxExtraBytes)
	for _, e := range entries {
		if e.Size > room {
			continue
		}
		text, err := readComposeFile(r.Source, e.Path)
		if err == nil { // else Compose misses it, if it needs it
			r.Compose[e.Path] = text
			room -= e.Size
		}
	}
}
