package dist

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// mark is in each file that Refresh may replace.
const mark = "# Honeyant keeps this file up to date."

// unmarked has the SHA-256 of the files that were released without the mark.
var unmarked = map[string]bool{
	"b097af4d74016a27d94542ebeafdfe2f9c5cd48df8b132bd9aded0fae8dde96d": true, // a257747 honeyant.service
	"0fd096102d083e5ad5e813d632ecdc19e094971746946e3f01c039b0e270755b": true, // 0854be5 honeyant.service
	"2b350a404af52f1a4bff8cfc45a3d2d8a5635b6b14342ffa33fdb4f7f23bdd5a": true, // 0854be5 honeyant-mount@.service
	"9c3b17d95f21a86ddf837eb08925edf321418a57f4561c84f70625e5dc2f156e": true, // 0854be5 honeyant.openrc
}

var programLine = lazyregexp.New(`(?m)^(?:ExecStart|command)=(/\S+)`)

// Manager names what starts services on this machine, or returns "".
func Manager() string {
	if _, err := os.Stat("/run/systemd/system"); err == nil { // sd_booted(3)
		return "systemd"
	}
	if _, err := os.Stat("/run/openrc"); err == nil {
		return "openrc"
	}
	return ""
}

// Install sets up the service for program below root. Where there is one already, it is Refresh.
func Install(root, manager, program string) (changed bool, err error) {
	if _, found := find(root, manager); found {
		return Refresh(root, manager)
	}
	return update(root, Files(manager, program), program)
}

// Refresh brings an installed service up to date. It adds missing files and replaces those of other
// versions, but leaves links and files that a person has written.
func Refresh(root, manager string) (changed bool, err error) {
	path, found := find(root, manager)
	if !found {
		return false, nil
	}
	text, err := os.ReadFile(filepath.Join(root, path))
	line := programLine.FindSubmatch(text)
	if line == nil { // masked, or not ours
		return false, err
	}
	program := string(line[1])
	return update(root, filesIn(filepath.Dir(path), manager, program), program)
}

// find returns the file by which the manager starts the daemon.
func find(root, manager string) (path string, found bool) {
	for _, dir := range unitDirs {
		if all := filesIn(dir, manager, Program); len(all) > 0 {
			if _, err := os.Lstat(filepath.Join(root, all[0].Path)); err == nil {
				return all[0].Path, true
			}
		}
	}
	return "", false
}

func update(root string, files []File, program string) (changed bool, err error) {
	for _, f := range files {
		f.Path = filepath.Join(root, f.Path)
		if outdated(f, program) {
			fault := write(f)
			changed, err = changed || fault == nil, errors.Join(err, fault)
		}
	}
	return changed, err
}

func outdated(f File, program string) bool {
	if info, err := os.Lstat(f.Path); err != nil || !info.Mode().IsRegular() {
		return errors.Is(err, fs.ErrNotExist)
	}
	raw, err := os.ReadFile(f.Path)
	text := string(raw)
	sum := sha256.Sum256([]byte(strings.ReplaceAll(text, "="+program, "="+Program)))
	return err == nil && text != f.Text && (strings.Contains(text, mark) || unmarked[fmt.Sprintf("%x", sum)])
}

// write replaces a file at once and durably: systemd takes an empty unit for a masked one.
func write(f File) error {
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o755); err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(f.Path), ".honeyant")
	if err != nil {
		return err
	}
	_, err = next.WriteString(f.Text)
	if err = errors.Join(err, next.Chmod(fs.FileMode(f.Mode)), next.Sync(), next.Close()); err == nil {
		err = os.Rename(next.Name(), f.Path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(next.Name()))
	}
	return nil
}
