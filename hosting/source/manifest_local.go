// This file recognises, by name, files that are meant for a developer's own machine. What git or a
// person says of a path comes first.

package source

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

var (
	// localSettings are read by frameworks and by Compose without being asked for, and win over
	// the project's own settings.
	localSettings = mustParse(`.env.local .env.*.local .env.dev .env.development .env.test .env.testing .envrc ` + overrides)

	// ScratchPlaces have caches and logs, if git ignores them. A program may need the directories.
	ScratchPlaces = mustParse(`cache/ log/ logs/ tmp/ temp/ /cache/* /log/* /logs/* /tmp/* /temp/*
		**/var/cache/* **/var/log/* **/bootstrap/cache/* **/storage/framework/** **/storage/logs/* **/storage/debugbar/*
		**/writable/cache/* **/writable/debugbar/* **/writable/logs/* **/writable/session/*`)

	// Litter is what else tools leave behind, if git ignores it. A database may have a 000003.log.
	Litter = mustParse(`*.log ![0-9]*.log *.log.[0-9]* *.pid *.cache *.pyc *.tsbuildinfo *.orig *.bak *.swp \#*# .#* nohup.out
		.eslintcache .stylelintcache .sass-cache/ .parcel-cache/ .turbo/ .angular/ .gradle/ .direnv/ .vagrant/ .terraform/
		coverage/ htmlcov/ .coverage .nyc_output/ test-results/ playwright-report/ **/public/hot
		.claude/ .cursor/ .fleet/ .history/ .nova/ .settings/ .vs/ .zed/ nbproject/ .classpath .project *.iml *.sublime-* *.code-workspace
		desktop.ini Desktop.ini .directory .Trash-*/`)
)

func mustParse(words string) Patterns {
	all, err := ParsePatterns(".", strings.Fields(words)...)
	if err != nil {
		panic(err)
	}
	return all
}

// IsLocalSetting reports whether a file has the name of a developer's own settings.
func IsLocalSetting(name string) bool {
	return !spec.IsPackagePath(name) && localSettings.Match(name, false)
}

// IsComposeFile reports whether a path is that of a project's main file.
func IsComposeFile(name string) bool { return slices.Contains(strings.Fields(mains), name) }

// LocalSettings returns those of the entries that git does not track.
func (g Git) LocalSettings(entries []manifest.Entry) spec.Paths {
	tracked, found := spec.PathsOf(g.Tracked), spec.Paths{}
	for _, e := range entries {
		if !e.IsDir() && IsLocalSetting(e.Path) && !tracked[e.Path] {
			found[e.Path] = true
		}
	}
	return found
}
