// This file matches paths against an application's data. A directory covers everything in it, and a
// database covers its side files.

package spec

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/private"
)

// sideSuffixes are what SQLite and DuckDB append to the name of a database.
var sideSuffixes = append([]string{".wal"}, fsutil.CompanionSuffixes...)

// MainFileOf returns the database to which a side file would belong by its name, or else that name.
func MainFileOf(name string) string {
	for _, suffix := range sideSuffixes {
		if db, found := fsutil.DatabaseOf(name, suffix); found {
			return db
		}
	}
	return name
}

// WithSideFiles returns the name of a database, and those that its side files would have.
func WithSideFiles(main string) []string {
	names := []string{main}
	for _, suffix := range sideSuffixes {
		names = append(names, main+suffix)
	}
	return names
}

// Paths is a set of them.
type Paths map[string]bool

// PathsOf makes a set of a list.
func PathsOf(names []string) Paths {
	all := Paths{}
	for _, name := range names {
		all[name] = true
	}
	return all
}

// Above returns the nearest of the paths that is the name or has it inside, or "".
func (all Paths) Above(name string) string {
	for ; name != "." && len(all) > 0; name = path.Dir(name) {
		if all[name] {
			return name
		}
	}
	return ""
}

// Covers reports whether a name is one of the paths, or inside one.
func (all Paths) Covers(name string) bool { return all.Above(name) != "" }

// Holds is Covers, but also for a side file of one of the paths.
func (all Paths) Holds(name string) bool { return all.Covers(name) || all[MainFileOf(name)] }

// Sorted returns them as a list.
func (all Paths) Sorted() []string { return slices.Sorted(maps.Keys(all)) }

// packageDirs have what a package manager has installed. A database there is a part of a library.
var packageDirs = []string{"node_modules", "vendor", "site-packages"}

// PathRoles has what a person has said about the paths of an application.
type PathRoles struct {
	Data []string `json:"data,omitempty"` // a deploy brings these only where there are none
	Code []string `json:"code,omitempty"` // a deploy replaces and removes these, like any file

	// Static says that the application has no program, so its databases are only content.
	Static bool `json:"-"`
}

// With returns the roles with further paths. Data stay data until their very path is named as code.
func (r PathRoles) With(data, code []string) (PathRoles, error) {
	isCode := func(name string) bool { return slices.Contains(code, name) }
	r.Data = append(slices.DeleteFunc(slices.Clone(r.Data), isCode), data...)
	r.Code = append(slices.DeleteFunc(slices.Clone(r.Code), PathsOf(data).Covers), code...)
	r.Data, r.Code = PathsOf(r.Data).Sorted(), PathsOf(r.Code).Sorted()
	for _, name := range r.Code {
		if above := PathsOf(r.Data).Above(name); above != "" {
			return r, fmt.Errorf("--code %s: all of %s is data, which no deploy deletes. To delete a file there, use rm in the application's directory. "+
				"To make only some parts data, add --code %[2]s, and --data for each part", name, above)
		}
	}
	return r, nil
}

// DataPaths returns the paths that are data, whatever they hold.
func (r PathRoles) DataPaths() Paths {
	all := PathsOf(r.Data)
	if !slices.Contains(r.Code, private.Dir) {
		all[private.Dir] = true
	}
	return all
}

// IsCode reports whether a release may replace a database at a path, if nobody has written to it.
func (r PathRoles) IsCode(name string) bool {
	return r.Static || PathsOf(r.Code).Holds(name) || IsPackagePath(name)
}

// IsPackagePath reports whether a path is a package manager's directory, or inside one.
func IsPackagePath(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return slices.Contains(packageDirs, part) })
}
