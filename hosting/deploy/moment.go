// This file chooses the snapshots of an application's files and database for a given time. Neither
// is newer than that time, since the damage may have begun then.

package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/human"
)

// When is what a person has asked for. A snapshot of that name wins over the time.
type When struct {
	Name   string
	Before time.Time // zero if the name is no time
}

// origin is where one part of the data comes from.
type origin struct {
	source string // see FromSource
	time   time.Time
	title  string // for people
}

// moment has no database for an application without one.
type moment struct{ files, database origin }

// FromSource returns the request that restores a directory. A source is the name of a snapshot,
// and then perhaps the directory in it that stands for the colony's root.
func FromSource(mount, source, dir string) snapshot.Wanted {
	name, _, _ := strings.Cut(source, "/")
	return snapshot.Wanted{Name: name, Path: mount + source[len(name):] + dir}
}

func originOf(v snapshot.Version) origin {
	return origin{v.Snapshot, v.Began, "the snapshot " + v.Snapshot}
}

func (o origin) String() string { return clock(o.time) + ", from " + o.title }

func clock(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05 MST") }

// versions returns the snapshots that have a directory, the oldest first.
func (a wayBack) versions(ctx context.Context, dir string) (all []snapshot.Version, _ error) {
	err := snapshot.HavingMethod.Call(ctx, controller.Patient(a.Call), snapshot.Request{Path: dir}, &all)
	return all, err
}

func (a wayBack) findMoment(ctx context.Context, w When) (m moment, _ error) {
	files, err := a.versions(ctx, spec.AppDir(a.App.Name))
	if err != nil {
		return m, err
	}
	var databases []snapshot.Version
	if a.App.Database != nil {
		databases, err = a.versions(ctx, a.App.Database.Server)
	}
	if err != nil {
		return m, err
	}
	m = chooseMoment(w, files, databases)
	switch {
	case m.files.source == "" && w.Before.IsZero():
		return m, refusal("no snapshot %q has the files of %s. Give a time such as yesterday, or see: honeyant snapshot ls %s", w.Name, a.App.Name, a.Dir())
	case m.files.source == "":
		return m, refusal("no snapshot from before %s has the files of %s. For the far copy, add --far. Or see: honeyant snapshot ls %s", clock(w.Before), a.App.Name, a.Dir())
	case m.database.source == "" && a.App.Database != nil:
		return m, refusal("the snapshot %s has the files of %s, but none fits for its database. For the far copy, add --far. Or see: honeyant snapshot ls %s",
			m.files.source, a.App.Name, a.Mount+a.App.Database.Server)
	}
	return m, nil
}

// chooseMoment leaves a part empty that no snapshot has.
func chooseMoment(w When, files, databases []snapshot.Version) (m moment) {
	m.files, m.database = named(files, w.Name), named(databases, w.Name)
	switch {
	case m.files.source == "" && m.database.source != "":
		m.files = partner(files, m.database, strings.TrimSuffix(w.Name, spec.DatabaseSnapshotSuffix))
		return m
	case m.files.source == "":
		tooNew := func(v snapshot.Version) bool { return !v.Began.Before(w.Before) }
		files = slices.DeleteFunc(slices.Clone(files), tooNew)
		databases = slices.DeleteFunc(slices.Clone(databases), tooNew)
		if len(files) == 0 {
			return m
		}
		m.files = originOf(files[len(files)-1])
	}
	m.database = partner(databases, m.files, m.files.source+spec.DatabaseSnapshotSuffix)
	return m
}

func named(all []snapshot.Version, name string) origin {
	for _, v := range all {
		if v.Snapshot == name {
			return originOf(v)
		}
	}
	return origin{}
}

// partner returns the same snapshot, or the other one of a deploy's pair, or else the nearest.
func partner(all []snapshot.Version, of origin, pair string) (nearest origin) {
	for _, v := range all {
		if v.Snapshot == of.source || v.Snapshot == pair {
			return originOf(v)
		}
		if nearest.source == "" || v.Began.Sub(of.time).Abs() < nearest.time.Sub(of.time).Abs() {
			nearest = originOf(v)
		}
	}
	return nearest
}

// gap says how far apart both parts are, and what that means.
func (m moment) gap(releases []spec.ReleaseRecord) string {
	first, second := m.database.time, m.files.time
	text := "The database is %s older than the files, so it may lack rows for the newest files."
	switch {
	case first.Equal(second):
		return "Files and database are from the same moment."
	case first.After(second):
		first, second = second, first
		text = "The database is %s newer than the files, so its rows may name files that are missing."
	}
	text = fmt.Sprintf(text, human.Duration(second.Sub(first)))
	for _, r := range releases {
		if r.Time.After(first) && r.Time.Before(second) {
			return text + fmt.Sprintf(" Release %d came in between, so the tables may not fit the code.", r.Number)
		}
	}
	return text
}
