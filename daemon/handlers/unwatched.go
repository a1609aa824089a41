package handlers

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/parse"
)

// namedUnwatched is how many directories the finding names.
const namedUnwatched = 3

// watchedMounts are Mounts that raise inotify events.
type watchedMounts interface {
	Unwatched(ctx context.Context) *api.Unwatched
}

// unwatched returns the watches that do not fit, without the paths that hidden reports.
func unwatched(ctx context.Context, mounts Mounts, hidden func(path string) bool) (u *api.Unwatched) {
	if m, ok := mounts.(watchedMounts); ok {
		u = m.Unwatched(ctx)
	}
	if u != nil {
		u.Paths = slices.DeleteFunc(u.Paths, hidden)
	}
	return u
}

// unwatchedText is the finding, or "" for nil.
func unwatchedText(u *api.Unwatched) string {
	if u == nil {
		return ""
	}
	var names []string
	for _, path := range u.Paths[:min(len(u.Paths), namedUnwatched)] {
		names = append(names, parse.Clean(path))
	}
	where := strings.Join(names, ", ")
	switch more := u.Count - len(names); {
	case u.Count == 1 && more == 1:
		where = "1 place"
	case len(names) == 0:
		where = fmt.Sprintf("%d places", more)
	case more > 0:
		where += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("Programs that watch %s miss changes from other machines: too many files are watched on this one. "+
		"Exclude large trees, or raise `memory` in honeyant.toml.", where)
}
