// This file finds open directories and their owners. One is left to `walls close` only if it is
// clear whose it is, since closing locks out other programs. A PHP site is never given the target
// of a symlink.

package controller

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/shell"
)

// webServers are the IDs of www-data and apache, as which the machines' own FPMs run.
var webServers = []uint32{33, 48}

// runsPHP also counts an own user, which an interrupted command may have left.
func runsPHP(id uint32) bool { return slices.Contains(webServers, id) || spec.IsOwnUser(id) }

// WallInput is what the leader knows.
type WallInput struct {
	State     kv.Reader
	Root      uint32 // the daemon's user
	Sites     []spec.Site
	Services  []spec.Service
	Machines  []spec.Machine // only needed if a service has a closed port
	InPlace   []string       // see ProjectsReadInPlace
	Snapshots []string       // the oldest first
}

type wallScan struct {
	WallInput
	tree
	walls []Wall
}

// Scan returns the walls by path. It leaves out a directory that is missing.
func (c WallInput) Scan(ctx context.Context, q WallQuery) ([]Wall, error) {
	if q.Snapshots > 0 {
		c.Snapshots = c.Snapshots[:min(len(c.Snapshots), q.Snapshots)]
	}
	c.Sites = overlay(c.Sites, q.Sites, spec.Site.Key)
	c.Services = overlay(c.Services, q.Services, func(s spec.Service) string { return s.Path })
	s := &wallScan{WallInput: c, tree: tree{state: c.State, mount: q.Mount}, walls: []Wall{}}
	s.gather()
	for i := 0; i < len(s.walls) && ctx.Err() == nil; i++ {
		s.judge(&s.walls[i])
	}
	return s.walls, cmp.Or(s.err, ctx.Err())
}

func overlay[T any](stored, fresh []T, key func(T) string) []T {
	replaced := func(old T) bool { return slices.ContainsFunc(fresh, func(v T) bool { return key(v) == key(old) }) }
	return append(slices.DeleteFunc(slices.Clone(stored), replaced), fresh...)
}

// IsPublicPart reports whether a directory is named as frameworks name the part that is served.
func IsPublicPart(dir string) bool {
	return path.Dir(dir) != "/" && slices.Contains([]string{"public", "public_html", "htdocs", "web", "webroot"}, path.Base(dir))
}

// home returns the directory of a PHP site's application. That may lie above what is served.
func (s *wallScan) home(site spec.Site) (dir string, sure bool) {
	if site.Home != "" {
		return site.Home, true
	}
	at := s.lstat(site.PHP)
	above := s.lstat(path.Dir(at.path))
	if !at.IsSymlink() && !IsPublicPart(site.PHP) {
		return site.PHP, true
	}
	served := s.stat(site.PHP)
	if above.path != "/" && runsPHP(above.UID) && runsPHP(served.UID) {
		return above.path, true // it was given to the web server as a whole
	}
	return served.path, false
}

// gather puts what lies in another's directory behind that one's wall.
func (s *wallScan) gather() {
	byDir := map[string]*Wall{}
	in := func(dir string) *Wall {
		byDir[dir] = cmp.Or(byDir[dir], &Wall{})
		return byDir[dir]
	}
	for _, site := range s.Sites {
		if site.PHP != "" {
			dir, _ := s.home(site)
			in(dir).Sites = append(in(dir).Sites, site)
		}
		for _, dir := range slices.Compact(site.Writable()) {
			if dir != "" {
				w := in(s.stat(dir).path)
				w.Drives = append(w.Drives, site.Name)
			}
		}
	}
	for _, def := range s.Services {
		containers := len(def.Command) > 0 && compose.Of(def.Path, def.Command).Docker
		in(def.Path).Services = []WalledService{{Path: def.Path, UID: def.UID, Own: def.HasOwnUser(), recipe: def.Recipe != "", containers: containers, def: def}}
	}
	delete(byDir, "")
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		at := s.lstat(dir)
		if !at.IsDir() {
			continue
		}
		i := slices.IndexFunc(s.walls, func(w Wall) bool { return w.Path != "/" && Within(dir, w.Path) })
		if i < 0 {
			i = len(s.walls)
			s.walls = append(s.walls, Wall{Path: dir, Owner: at.UID, Mode: at.Mode & 0o7777})
		}
		w := &s.walls[i]
		w.Drives = append(w.Drives, byDir[dir].Drives...)
		w.Sites = append(w.Sites, byDir[dir].Sites...)
		w.Services = append(w.Services, byDir[dir].Services...)
	}
}

func (w *Wall) note(step GapStep, text, do string) {
	w.Gaps = append(w.Gaps, Gap{Path: w.Path, Step: step, Problem: spec.Problem{Text: text, Do: do}})
}

func (s *wallScan) judge(w *Wall) {
	at := s.lstat(w.Path)
	if len(w.Sites) > 0 && !slices.ContainsFunc(w.Sites, func(site spec.Site) bool { return site.UID != 0 || site.PHPUser == "" }) {
		s.judgeSharedPool(w, at)
		return
	}
	whom, step := at.openTo(), CloseTop
	owner := w.RightOwner(s.Root)
	if len(w.Sites) > 0 {
		owner, step = w.OwnID(), GiveUser
	}
	switch {
	case whom != "":
	case slices.ContainsFunc(w.Sites, func(site spec.Site) bool { return site.UID == 0 }):
		whom = "all PHP pages without their own user"
	case w.Owner != owner && !at.sheltered:
		whom = fmt.Sprint("its owner, the user ", w.Owner)
	}
	text := "is open to " + whom
	if slices.ContainsFunc(w.Sites, w.locksOut) {
		text = fmt.Sprintf("belongs to the user %d, so its site's PHP cannot enter it", w.Owner)
	}
	switch obstacle := s.obstacle(w); {
	case whom == "":
	case obstacle != "":
		w.note(ByHand, text, obstacle)
	default:
		w.note(step, text, CloseWallsCommand)
	}
	s.judgeUsers(w)
	if whom == "" || w.Gaps[0].Step != ByHand {
		s.judgeSnapshots(w, owner)
	}
	for i := range w.Services {
		s.judgePort(w, &w.Services[i])
		if slices.Contains(s.InPlace, w.Services[i].Path) {
			s.noteReadInPlace(w)
		}
	}
}

// judgeSharedPool is for sites that run in the machine's FPM on purpose.
func (s *wallScan) judgeSharedPool(w *Wall, at place) {
	whom := at.openTo()
	if whom == "" && slices.ContainsFunc(s.walls, func(other Wall) bool { return other.Path != w.Path && other.SharesUser() }) {
		whom = "the other PHP sites without their own user"
	}
	if whom == "" {
		s.judgeSnapshots(w, w.Owner)
	} else {
		w.note(ByHand, "is open to "+whom, cmp.Or(s.obstacle(w), fmt.Sprintf("Give the site its own user: honeyant site add %s --replace --user ''", shell.Word(w.Sites[0].Name))))
	}
	for i := range w.Services {
		s.judgePort(w, &w.Services[i])
	}
}

// locksOut reports whether the directory is closed to the user of a site in it.
func (w *Wall) locksOut(site spec.Site) bool {
	return w.Mode&0o077 == 0 && site.UID != w.Owner && (site.UID != 0 || spec.IsOwnUser(w.Owner))
}

// obstacle returns what a person must do because `walls close` cannot, or "".
func (s *wallScan) obstacle(w *Wall) string {
	own := w.OwnID()
	foreign := slices.ContainsFunc(w.Services, func(one WalledService) bool { return own == 0 || one.UID != own })
	switch {
	case w.Path == "/":
		return "Serve a subdirectory instead of the whole colony."
	case len(w.Sites) == 0 && len(w.Services) > 0 && w.Services[0].Path != w.Path,
		len(w.Sites) > 0 && (len(w.Drives) > 0 || foreign), w.Applications() > 1 && own == 0:
		return "Several sites or services share it. See: honeyant help walls#directories-that-are-shared"
	}
	for _, site := range w.Sites {
		if _, sure := s.home(site); !sure || !Within(s.stat(site.PHP).path, w.Path) {
			return fmt.Sprintf("Name the directory of the whole application: honeyant site add %s --replace --home DIRECTORY", shell.Word(site.Name))
		}
	}
	return ""
}

// judgeUsers finds the services that no mode keeps apart from others.
func (s *wallScan) judgeUsers(w *Wall) {
	for _, one := range w.Services {
		do := "Unless it needs that user: remove it with honeyant service rm, and add it again without --user."
		if one.recipe {
			do = "Dump it, and load that into a new database, which gets its own user."
		}
		twin := w.twin(s.walls, one.UID)
		switch {
		case one.containers && (slices.Contains(webServers, w.Owner) || w.twin(s.walls, w.Owner) != ""):
			w.note(ByHand, fmt.Sprintf("is open to the other sites or services that run as its owner, the user %d", w.Owner),
				"They could change the project, and so become root. Give the directory itself another owner.")
		case one.containers, one.UID == 0: // root was asked for, and `service ls` shows it
		case twin != "":
			w.note(ByHand, "is open to what runs in "+s.mount+twin+", which has the same user", do)
		case slices.Contains(webServers, one.UID):
			w.note(ByHand, "is open to all PHP pages without their own user", do)
		}
	}
}

func (s *wallScan) judgeSnapshots(w *Wall, owner uint32) {
	for _, name := range s.Snapshots {
		then := s.lstat(path.Join("/", honeyant.SnapshotDir, name, w.Path))
		whom := then.openTo()
		if whom == "" && then.IsDir() && !then.sheltered && then.UID != owner && then.UID != s.Root {
			whom = fmt.Sprint("the user ", then.UID)
		}
		if whom != "" {
			w.note(HideSnapshots, fmt.Sprintf("is open in the snapshot %s to %s", name, whom), CloseWallsCommand)
			return
		}
	}
}
