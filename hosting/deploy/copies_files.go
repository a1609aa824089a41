// This file refuses copies to a command whose files they could not share. The whole directory is
// searched only when the copies begin: from then on, the program can write only to its data, and a
// visitor's upload must not be able to block a deploy.

package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/release"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/hosting/supervisor"
	"github.com/honeyant/honeyant/internal/shell"
)

const (
	serverStep = "Keep those data in a database server, as with --db postgres"
	// searchDeadline ends the search of a directory. glanceDeadline ends that after each deploy.
	searchDeadline = 30 * time.Minute
	glanceDeadline = 200 * time.Millisecond
)

// homeCaches are what tools leave in $HOME, which is the application's directory.
var homeCaches = []string{".cache", ".npm", ".gunicorn"}

// checkPlannedCopies comes before the data paths are remembered, since running copies use those.
// tree is nil for an application that has none yet.
func checkPlannedCopies(a *Application, tree *release.Tree, next *spec.ReleaseRecord, m *manifest.Manifest, replaced []string) error {
	if !isCommandInCopies(&next.Spec) {
		return nil
	}
	if tree == nil {
		return checkDataDirs(a, nil, m)
	}
	if a.Live.Release.InCopies() {
		return checkDataDirs(a, tree.Dir, m)
	}
	return checkShareable(context.Background(), a, tree.Dir, m, replaced)
}

// checkDataDirs takes a missing path for a file if its name has an extension. dir may be nil.
func checkDataDirs(a *Application, dir *os.Root, m *manifest.Manifest) error {
	for _, name := range a.roles.DataPaths().Sorted() {
		isFile := strings.LastIndex(path.Base(name), ".") > 0
		for at := name; at != "."; at = path.Dir(at) {
			e, isBrought := m.Find(at)
			var info fs.FileInfo
			if dir != nil {
				info, _ = dir.Lstat(at) // the start of a copy tells of any failure but a lack
			}
			isKnown := isBrought || info != nil
			if isBrought && !e.IsDir() || info != nil && !info.IsDir() {
				isFile = true
				break
			}
			isFile = isFile && !(isKnown && at == name)
		}
		if isFile {
			return refuseCopies(fmt.Sprintf("its data path %s is no directory, and copies share only directories.", printable([]string{name})[0]),
				"Unless the file is a database, which copies cannot share, move it into a directory, and name that with --data. To end the path's role, add --code "+shell.Word(name))
		}
	}
	return nil
}

// checkShareable searches a directory that one program has had for itself.
func checkShareable(ctx context.Context, a *Application, dir *os.Root, m *manifest.Manifest, replaced []string) error {
	ctx, cancel := context.WithTimeout(ctx, searchDeadline)
	defer cancel()
	if err := checkDataDirs(a, dir, m); err != nil {
		return err
	}
	data, gone, built := a.roles.DataPaths(), spec.PathsOf(replaced), m.Built()
	written, databases, err := release.Written(ctx, dir, m, func(name string, isDir bool) bool {
		return data[name] || gone[name] || built[name] && !isDir || a.roles.IsCode(name) || name == source.EnvFile ||
			slices.Contains(homeCaches, name) || source.Leftovers.Match(name, isDir)
	})
	inData, unread := release.DatabasesIn(ctx, dir, data.Sorted())
	if err := cmp.Or(err, unread); err != nil {
		return fmt.Errorf("cannot tell whether copies could share its files, so nothing was changed: %w", err)
	}
	if all := slices.Concat(databases, inData); len(all) > 0 {
		return refuseDatabases(all, "If the program no longer uses such a file, move it out of "+a.Dir()+" with: honeyant app exec "+a.App.Name)
	}
	if own := slices.DeleteFunc(slices.Clone(written), isScratch); len(own) > 0 {
		return refuseWritten(own)
	}
	if len(written) > 0 {
		a.Say("Copies can no longer write " + someOf(printable(spelled(grouped(written)))) + ". Let the program log to its output and use /tmp, or add --data DIR.")
	}
	return nil
}

func refuseDatabases(names []string, otherStep string) error {
	return refuseCopies("only one program at a time can use these databases:"+listPaths(printable(names)), serverStep+". "+otherStep)
}

func refuseWritten(names []string) error {
	step := "To share such a file, move it into a directory, and name that with --data"
	if dir := strings.TrimSuffix(grouped(names)[0].Path, "/"); strings.Contains(names[0], "/") {
		if dir == names[0] {
			dir = path.Dir(dir)
		}
		step = "To share a directory, name it, as in --data " + shell.Word(dir)
	}
	return refuseCopies("no copy would see these files, which the application has written outside its data directories:"+listPaths(printable(names)),
		step+". If the copies can do without a path, add --code PATH")
}

// checkStoredDatabases follows the build, which may make one.
func checkStoredDatabases(a *Application, next *spec.ReleaseRecord) error {
	if !isCommandInCopies(&next.Spec) || a.Live.Release.InCopies() && a.Live.Release.Files == next.Files {
		return nil
	}
	tree, err := a.tree()
	if err != nil {
		return err
	}
	defer tree.Close()
	m, err := tree.Store.Manifest(next.Files)
	if err != nil {
		return err
	}
	all, err := tree.Databases(m)
	if len(all) == 0 {
		return err
	}
	return refuseDatabases(all, fmt.Sprintf("If the program does not use such a file, add --exclude %s. If it only reads it, add --code %s",
		shell.Word(source.Literal(all[0])), shell.Word(all[0])))
}

// warnOfDatabases finds one that the copies have made. The colony's locks keep it whole.
func warnOfDatabases(ctx context.Context, a *Application, live *spec.ReleaseRecord) {
	if live.Spec.Copies == 0 {
		return
	}
	shared := a.roles.DataPaths().Sorted()
	if live.Spec.Dockerfile {
		shared = []string{supervisor.VolumesDir}
	}
	tree, err := a.tree()
	if err != nil { // the next deploy looks again
		return
	}
	defer tree.Close()
	ctx, cancel := context.WithTimeout(ctx, glanceDeadline)
	defer cancel()
	if all, _ := release.DatabasesIn(ctx, tree.Dir, shared); len(all) > 0 { // a part says enough
		a.Changes.Warn(fmt.Sprintf("Its data have a database, %s. If the copies use it, they lock each other out, and visitors get errors. %s. Or deploy with --copies off.",
			someOf(printable(all)), serverStep))
	}
}

// settleCopies lets a rollback go on without copies where a deploy would refuse them, since the way
// back must stay open. snapshot has the data that come with it, or is "".
func (a wayBack) settleCopies(ctx context.Context, next *spec.ReleaseRecord, snapshot string) {
	was := a.Live.Release.InCopies()
	if next.Spec.Copies == 0 && was && !next.Spec.Dockerfile { // that may get its default copy
		a.Say("That release had no copies, so one program runs it.")
	}
	if next.Spec.Copies == 0 || was && snapshot == "" {
		return
	}
	err := cmp.Or(checkCopiesSpec(ctx, a.Application, next), checkStoredDatabases(a.Application, next), checkVolumes(ctx, a.Application, &next.Spec))
	if err == nil && isCommandInCopies(&next.Spec) {
		err = a.checkShareableAt(ctx, next, snapshot)
	}
	if err == nil {
		return
	}
	why := "its files cannot be searched: " + honeyant.Plain(err)
	if reason, ok := errors.AsType[*notInCopies](err); ok {
		why = reason.why
	}
	next.Spec.Copies = 0
	a.Say("One program runs that release instead of its copies, because " + why)
}

func (a wayBack) checkShareableAt(ctx context.Context, next *spec.ReleaseRecord, snapshot string) error {
	top := a.Mount
	if snapshot != "" {
		top = path.Join(top, honeyant.SnapshotDir, snapshot)
	}
	files, err := release.OpenPast(top, a.App.Name)
	if err != nil {
		return err
	}
	defer files.Close()
	return checkShareable(ctx, a.Application, files.Dir, a.entriesOf(next), nil)
}
