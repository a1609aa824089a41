// This file looks for other users' writes to an application's directory during a migration. An undo
// removes no file of another user, unless that was written during the undo itself. It names each
// file that it sets aside, and compares the result with the snapshot.

package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// namedFiles is how many files a report names. It counts the others.
const namedFiles = 5

// fileList names files in a sentence.
type fileList struct {
	first []string
	more  int
}

func (l *fileList) add(name string) {
	if len(l.first) == namedFiles {
		l.more++
		return
	}
	l.first = append(l.first, fmt.Sprintf("%.200s", name))
}

func (l *fileList) isEmpty() bool { return len(l.first) == 0 }

func (l *fileList) String() string {
	if l.more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(l.first, ", "), l.more)
	}
	return spec.Listed(l.first)
}

// inSnapshot returns where a snapshot has the application's directory.
func (m *migration) inSnapshot(name string) string {
	return path.Join(m.Mount, honeyant.SnapshotDir, name, spec.AppDir(m.plan.App))
}

func (m *migration) filesBefore() string {
	return m.inSnapshot(spec.FilesSnapshot(m.plan.App, m.plan.Number))
}

func (m *migration) filesAfter() string {
	return m.inSnapshot(spec.FailedSnapshot(m.plan.App, m.plan.Number))
}

// noteWritten looks at the files that an undo would set aside. Containers write as any user, so
// only the name of such a file can tell a person that it is not theirs.
func (m *migration) noteWritten(ctx context.Context) error {
	app, err := spec.LoadApp(ctx, m.registry(), m.plan.App)
	if err != nil {
		return err
	}
	deployed := m.deployedSizes()
	var own, foreign fileList
	err = compareTrees(ctx, m.filesAfter(), m.filesBefore(), func(name string, file fs.FileInfo) {
		size, isDeployed := deployed[name]
		switch {
		case file == nil:
		case app.UID != 0 && file.Sys().(*syscall.Stat_t).Uid != app.UID:
			foreign.add(name)
		case !isDeployed || size != file.Size():
			own.add(name)
		}
	})
	if !foreign.isEmpty() {
		m.doubt("another user has written " + foreign.String() + " meanwhile")
	}
	m.SetAside = own.String()
	return err
}

// deployedSizes has the files and links that the failed release has brought.
func (m *migration) deployedSizes() map[string]int64 {
	sizes := map[string]int64{}
	for _, e := range m.entriesOf(&spec.ReleaseRecord{Files: m.plan.Service.Release.Files}).Entries {
		sizes[e.Path] = e.Size + int64(len(e.Target))
	}
	return sizes
}

// checkFiles follows the restore. replaced is the snapshot of what that has found in the directory.
func (m *migration) checkFiles(ctx context.Context, replaced string) {
	var late, unlike fileList
	err := compareTrees(ctx, m.Dir(), m.filesBefore(), func(name string, _ fs.FileInfo) { unlike.add(name) })
	if err == nil && replaced != "" {
		err = compareTrees(ctx, m.inSnapshot(replaced), m.filesAfter(), func(name string, file fs.FileInfo) {
			before, _ := os.Lstat(path.Join(m.filesBefore(), name)) // a repeated restore replaces these
			if file != nil && !isSameFile(file, before) {
				late.add(name)
			}
		})
	}
	var flaws []string
	if !late.isEmpty() {
		flaws = append(flaws, fmt.Sprintf("Somebody has written %s during the undo; only the snapshot %s has that.", late.String(), replaced))
	}
	if !unlike.isEmpty() {
		flaws = append(flaws, "These files differ from the snapshot now: "+unlike.String()+".")
	}
	if err != nil {
		flaws = append(flaws, fmt.Sprintf("The files could not be compared with the snapshot: %.300s.", honeyant.Plain(err)))
	}
	m.Checked, m.Flaw = err == nil && unlike.isEmpty(), strings.Join(flaws, " ")
}

// compareTrees calls differs for each file or link that two directories of an application do not
// have alike. Its file is that of the first one, and nil if that has none.
func compareTrees(ctx context.Context, first, second string, differs func(name string, file fs.FileInfo)) error {
	var compare func(dir string, inFirst, inSecond bool) error
	compare = func(dir string, inFirst, inSecond bool) error {
		a, unreadA := listEntries(path.Join(first, dir), inFirst)
		b, unreadB := listEntries(path.Join(second, dir), inSecond)
		if err := errors.Join(unreadA, unreadB, ctx.Err()); err != nil {
			return err
		}
		both := maps.Clone(b)
		maps.Copy(both, a)
		for _, base := range slices.Sorted(maps.Keys(both)) {
			name := path.Join(dir, base)
			if isBookkeeping(name) {
				continue
			}
			if file := asFile(a[base]); !isSameFile(file, asFile(b[base])) {
				differs(name, file)
			}
			if isDir(a[base]) || isDir(b[base]) {
				if err := compare(name, isDir(a[base]), isDir(b[base])); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return compare(".", true, true)
}

func listEntries(dir string, exists bool) (map[string]fs.FileInfo, error) {
	all := map[string]fs.FileInfo{}
	if !exists {
		return all, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		all[e.Name()], err = e.Info()
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// isBookkeeping is true for the colony's own files. Below .service, only two directories have data.
func isBookkeeping(name string) bool {
	if path.Dir(name) == ".service" {
		return name != ".service/volumes" && name != ".service/paths"
	}
	return name != ".service" && slices.Contains(manifest.Reserved, name)
}

func isDir(info fs.FileInfo) bool { return info != nil && info.IsDir() }

// asFile returns nil for what has no content, such as a directory or a socket.
func asFile(info fs.FileInfo) fs.FileInfo {
	if info == nil || info.Mode().Type()&^fs.ModeSymlink != 0 {
		return nil
	}
	return info
}

// isSameFile reads no content: a snapshot and a restore share the stored data with their original.
func isSameFile(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return a.Mode().Type() == b.Mode().Type() && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
