// This file keeps the list of what Honeyant has added to a machine, which `honeyant up` extends and
// `honeyant down` undoes. It is replaced atomically, and lines of other kinds stay.

package firewall

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

type journal string

func journalIn(nodeDir string) journal { return journal(filepath.Join(nodeDir, "added-by-up")) }

func (j journal) lines() ([]string, error) {
	text, err := os.ReadFile(string(j))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), err
}

func (j journal) has(line string) (bool, error) {
	lines, err := j.lines()
	return slices.Contains(lines, line), err
}

func (j journal) add(line string) error {
	lines, err := j.lines()
	if err != nil || slices.Contains(lines, line) {
		return err
	}
	return j.write(append(lines, line))
}

func (j journal) remove(line string) error {
	lines, err := j.lines()
	if err != nil {
		return err
	}
	return j.write(slices.DeleteFunc(lines, func(other string) bool { return other == line }))
}

func (j journal) write(lines []string) error {
	next, err := os.OpenFile(string(j)+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = next.WriteString(strings.Join(append(lines, ""), "\n"))
	err = errors.Join(err, next.Sync(), next.Close())
	if err != nil {
		return err
	}
	if err := os.Rename(next.Name(), string(j)); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(string(j)))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
