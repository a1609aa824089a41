package trash

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/acl"
	"github.com/honeyant/honeyant/meta/record"
)

// Wanted says what to restore. Paths are from the root of the volume.
type Wanted struct {
	Path string `json:"path"`
	To   string `json:"to,omitempty"` // a new name; empty: Path, or beside it if that is taken
	// Since selects all that was deleted after a time. If it is zero, the latest run of deletions
	// is restored.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"` // later deletions are ignored

	// A restore that takes several calls continues after this path, in the run that began then.
	// In its second pass, for the further names of files, the path follows a linksMark.
	After []byte    `json:"after,omitempty"`
	Run   time.Time `json:"run,omitzero"`
	// Apart is when the directory at Path was deleted, if another one has its name now.
	Apart time.Time `json:"apart,omitzero"`
}

// Restored is the result of one call of Restore.
type Restored struct {
	Path    string  `json:"path"` // where it is now
	Files   uint64  `json:"files"`
	Bytes   uint64  `json:"bytes"`
	Skipped uint64  `json:"skipped"` // still in the trash, mostly because the name is taken
	Report  *Report `json:"report,omitempty"`
	Next    *Wanted `json:"next,omitempty"` // the call that continues it
	// Purged is at least how many entries of the deletion have left the trash early, so that the
	// restore is incomplete. The last call tells it.
	Purged uint64 `json:"purged,omitempty"`
	// Missing counts the other entries of the deletion that are not back whole.
	Missing uint64 `json:"missing,omitempty"`
}

// Report lists what a restore did. RestoreAll lists only the first paths.
type Report struct {
	Restored []string  `json:"restored"` // the new paths
	LeftOut  []LeftOut `json:"left_out"`
	Earlier  uint64    `json:"earlier"` // files of earlier runs, which stay in the trash
	Notes    []string  `json:"notes,omitempty"`
	Missing  []LeftOut `json:"missing,omitempty"` // see Restored.Missing
}

// LeftOut is an entry that a restore left in the trash.
type LeftOut struct {
	Path string `json:"path"`
	Why  string `json:"why"`
}

const (
	// restoreSlice bounds one call of Restore, and reportBytes the paths that it lists.
	restoreSlice = 5 * time.Second
	reportBytes  = 256 << 10
	// restoreAtOnce operations share the leader's commits.
	restoreAtOnce = 64
)

// linksMark: see Wanted.After.
const linksMark = "\xff"

// restoring is one call of Restore.
type restoring struct {
	chooser
	reading sync.Mutex // guards the chooser while a batch is brought
	whole   bool       // it does not stop after a slice
	above   acl.Gates  // above Path, for entries that have none recorded
	daemon  uint32     // its user
	owner   uint32     // of the directories that it has to make
	total   uint64     // entries that are to come back
	began   time.Time  // of the slice
	planned int        // bytes of the paths that it has set out to restore

	// With an index, the further names of files come in a second pass, which finds the files' new
	// numbers there. Without one they come with their files.
	linksLeft bool
	links     map[honeyant.Ino][]item

	mu      sync.Mutex // guards what follows
	dirs    map[string]*target
	result  Restored
	report  Report
	listed  int   // bytes of paths in the report
	refusal error // the first that is more than a taken name
}

// Restore moves a file, or the deleted contents of a directory, out of the trash. It never replaces
// anything. Each file moves atomically, so an interrupted restore can simply be repeated. It stops
// after a few seconds of that, and Restored.Next continues it.
func (b Bin) Restore(ctx context.Context, w Wanted) (Restored, error) {
	return b.restore(ctx, &restoring{chooser: chooser{w: w}})
}

// RestoreAll is Restore for a job: it tells its progress, and goes on to the end.
func (b Bin) RestoreAll(ctx context.Context, w Wanted) (Restored, error) {
	return b.restore(ctx, &restoring{chooser: chooser{w: w}, whole: true})
}

func (b Bin) restore(ctx context.Context, r *restoring) (_ Restored, err error) {
	w := &r.w
	w.Path = clean(w.Path)
	r.moved = w.To != "" && (w.After == nil || clean(w.To) != w.Path)
	r.twins, r.dirs, r.report = map[string]*twins{}, map[string]*target{}, Report{Restored: []string{}, LeftOut: []LeftOut{}}
	if err = b.settle(ctx, w.Path); err == nil {
		r.finder, err = b.find(ctx, w.Path, near(w.Path))
	}
	if err == nil {
		err = r.prepare(ctx)
	}
	if err != nil {
		return Restored{}, err
	}
	after, second := strings.CutPrefix(string(w.After), linksMark)
	if r.began = time.Now(); !second {
		err, after = r.pass(ctx, after, false), ""
	}
	if err == nil && r.result.Next == nil && r.state.Index.On && (r.linksLeft || w.After != nil) {
		err = r.pass(ctx, after, true)
	}
	if err == nil && r.result.Next == nil {
		r.result.Purged = r.purged()
		err = cmp.Or(r.eachOpen(func(at string) { r.miss(at, stillOpen) }), r.err, r.mark(ctx, record.TrashNote{}))
	}
	slices.Sort(r.report.Restored)
	for _, list := range [][]LeftOut{r.report.LeftOut, r.report.Missing} {
		slices.SortFunc(list, func(a, b LeftOut) int { return cmp.Compare(a.Path, b.Path) })
	}
	if r.result.Report = &r.report; r.result.Files == 0 && w.After == nil && r.result.Next == nil {
		err = cmp.Or(err, r.refusal)
	}
	return r.result, err
}

func (r *restoring) prepare(ctx context.Context) (err error) {
	if r.daemon, r.owner = r.state.UID, r.state.UID; r.w.After == nil {
		err = r.plan(ctx)
	}
	if err == nil && r.moved {
		r.above, err = r.gatesAbove(ctx, r.w.Path)
	}
	r.w.To, r.placed = clean(r.w.To), true
	if r.result.Path = r.w.To; !r.state.Index.On {
		r.pairLinks(ctx)
	}
	return cmp.Or(r.err, err)
}

// plan chooses the directory, the run and the target.
func (r *restoring) plan(ctx context.Context) error {
	if resumed, err := r.resume(ctx); resumed || err != nil {
		return err
	}
	s, err := r.look(ctx)
	// Of two directories of this name, the deleted one is meant, unless the other has a later run.
	if old, found := r.displaced(ctx); err == nil && found && (s.wanted == 0 || !r.w.Since.IsZero() || old.at > s.latestRun().first-int64(runGap)) {
		r.w.Apart = time.Unix(0, old.at)
		s, err = r.look(ctx)
	}
	if err != nil {
		return err
	}
	if s.entries+s.strangers == 0 {
		return r.nothingThere()
	}
	asked, run := r.w.To, r.chooseRun(s, s.latestRun())
	if err := r.chooseTarget(ctx, &s.first); err != nil {
		return err
	}
	if r.apart() && !r.moved {
		r.moved = true
		r.note("A new directory has its name, and is unchanged.")
	}
	if err := r.part(ctx, s.expires); err != nil || s.entries <= 1 {
		return err
	}
	return r.mark(ctx, record.TrashNote{Expires: s.expires, First: run.first, Last: run.last, Asked: asked, To: r.w.To})
}

// resume plans the rest of an interrupted restore. What that has left has gaps in time, so its run
// and its target are taken from its note.
func (r *restoring) resume(ctx context.Context) (bool, error) {
	var begun, parted record.TrashNote
	if !r.load(r.key(record.NoteRestore, r.name()), begun.Fields, &r.err) || begun.Asked != r.w.To {
		return false, r.err
	}
	w, moved := r.w, r.moved
	if r.load(r.key(record.NoteRestore, partedName(w.Path)), parted.Fields, &r.err) && parted.To == begun.To {
		r.w.Apart = time.Unix(0, parted.Last)
	}
	r.w.To, r.moved, r.placed = begun.To, moved || r.apart(), true
	s, err := r.look(ctx)
	s.deleted.add(span{begun.First, begun.Last, 0})
	run := s.latestRun()
	if err != nil || s.entries == 0 || run.first > begun.Last && cmp.Or(w.Since, w.Run).IsZero() {
		r.w, r.moved, r.placed = w, moved, false
		return false, err
	}
	run.first = begun.First
	run = r.chooseRun(s, run)
	return true, r.mark(ctx, record.TrashNote{Expires: s.expires, First: run.first, Last: run.last, Asked: w.To, To: begun.To})
}

// chooseRun takes the latest run, unless the caller has named a time.
func (r *restoring) chooseRun(s *restorePlan, run span) span {
	if !s.manyOwners && s.entries > 0 {
		r.owner = s.first.uid
	}
	if from := cmp.Or(r.w.Since, r.w.Run); !from.IsZero() {
		run = span{from.UnixNano(), s.newest, s.wanted}
	}
	if r.total = run.count; r.w.Since.IsZero() {
		r.w.Run = time.Unix(0, run.first)
	}
	return run
}

// name returns the rest of the key of this restore's note.
func (r *restoring) name() string { return record.Numbered(r.w.Path, uint64(r.actor())) }

// mark stores the note of this restore. An empty one removes it.
func (r *restoring) mark(ctx context.Context, n record.TrashNote) error {
	if !r.state.Index.On || n.Expires == 0 && !r.load(r.key(record.NoteRestore, r.name()), new(record.TrashNote).Fields, &r.err) {
		return r.err
	}
	_, err := r.Meta.Do(ctx, &meta.MarkRestore{Volume: r.Volume, Rest: r.name(), Note: n})
	return err
}

// purged returns at least how many entries the restore lacks, because they have left early.
func (r *restoring) purged() uint64 {
	from, until := int64(0), int64(math.MaxInt64)
	if !r.w.Since.IsZero() {
		from = r.w.Since.UnixNano()
	} else if !r.w.Run.IsZero() {
		from = r.w.Run.Add(-runGap).UnixNano()
	}
	if !r.w.Until.IsZero() {
		until = r.w.Until.UnixNano()
	}
	return r.lost(r.w.Path, from, until)
}

func (r *restoring) earlier(it *item) bool {
	return time.Unix(0, it.at).Before(cmp.Or(r.w.Since, r.w.Run))
}

// pairLinks fills links.
func (r *restoring) pairLinks(ctx context.Context) {
	names, files := map[honeyant.Ino][]item{}, map[honeyant.Ino]bool{}
	for after, more := "", true; more; after = r.last {
		more = r.read(ctx, after)
		for _, it := range r.items {
			switch {
			case r.earlier(&it) || r.roleOf(ctx, &it) != ordinary:
			case it.link:
				names[it.ino] = append(names[it.ino], it)
			default:
				files[it.ino] = true
			}
		}
	}
	maps.DeleteFunc(names, func(ino honeyant.Ino, _ []item) bool { return !files[ino] })
	r.links = names
}

// pass restores the entries after a path: the further names of files, or all others.
func (r *restoring) pass(ctx context.Context, after string, links bool) error {
	for more := true; more && r.result.Next == nil; after = r.last {
		reached := r.newPath(after)
		maps.DeleteFunc(r.dirs, func(at string, _ *target) bool { return !strings.HasPrefix(reached, at) })
		more = r.read(ctx, after)
		if err := r.bringBatch(ctx, links, more); err != nil {
			return err
		}
		done := r.result.Files + r.result.Skipped
		job.Tell(ctx, "restoring", min(done, r.total), r.total)
	}
	return r.err
}

// A task is an entry that a pass deals with.
type task struct {
	item
	role     int
	sidecars []item
}

// tasks returns what a pass does with the batch.
func (r *restoring) tasks(ctx context.Context, links bool) (list []task) {
	for _, it := range r.items {
		t := task{item: it, role: r.roleOf(ctx, &it)}
		isLink := it.link && t.role == ordinary
		switch {
		case t.role == paired:
		case t.role == unwanted && r.nearRun(&it):
			if !links {
				list = append(list, t)
			}
		case r.earlier(&it) && !(r.justBefore(&it) && !r.moved && t.role == ordinary && r.typeAt(it.path) != 0):
			if t.role == ordinary && !links {
				r.report.Earlier++
			}
		case isLink && !links && (r.state.Index.On || r.links[it.ino] != nil):
			r.linksLeft = true
		case isLink || !links:
			t.sidecars = r.sidecarsOf(ctx, &it)
			list = append(list, t)
		}
	}
	for _, it := range r.strangers {
		switch {
		case links:
		case !r.earlier(&it) || r.justBefore(&it):
			list = append(list, task{item: it, role: ofTwin})
		case !it.leftOver():
			r.report.Earlier++
		}
	}
	slices.SortStableFunc(list, func(a, b task) int { return cmp.Compare(a.path, b.path) })
	return list
}

// bringBatch works through the batch, or sets Next where the slice ends.
func (r *restoring) bringBatch(ctx context.Context, links, more bool) error {
	list := r.tasks(ctx, links)
	if r.err != nil {
		return r.err
	}
	stops := func(at string) bool {
		if r.whole || time.Since(r.began) <= restoreSlice && r.planned <= reportBytes {
			return false
		}
		if links {
			at = linksMark + at
		}
		next := r.w
		next.Path, next.To, next.After = parse.EscapePath(next.Path), parse.EscapePath(next.To), []byte(at)
		r.result.Next = &next
		return true
	}
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(restoreAtOnce)
	for n, t := range list {
		group.Go(worker.Guard(ctx, func() error { return r.bring(running, t) }))
		r.planned += (len(r.w.To) + len(t.path)) * (1 + len(r.links[t.ino]))
		if running.Err() != nil || n < len(list)-1 && list[n+1].path != t.path && stops(t.path) {
			return cmp.Or(group.Wait(), ctx.Err())
		}
	}
	if more {
		stops(r.last)
	}
	return group.Wait()
}

// newPath returns where an entry goes.
func (c *chooser) newPath(at string) string {
	if !within(at, c.w.Path) { // a sidecar of Path
		return c.w.To + strings.TrimPrefix(at, c.w.Path)
	}
	return path.Join(c.w.To, strings.TrimPrefix(at, c.w.Path))
}

// bring restores an item with its sidecars and its other names.
func (r *restoring) bring(ctx context.Context, t task) error {
	it := t.item
	switch t.role {
	case unwanted:
		return r.leave(ctx, it, errLeftOver)
	case ofTwin:
		return r.leave(ctx, it, errTwin)
	}
	if it.dir() {
		return r.leave(ctx, it, r.dir(ctx, r.newPath(it.path)).err)
	}
	if db := it.database(); db != "" && it.path != r.w.Path { // it has none in the trash
		if a, _, err := r.walk(ctx, path.Join(path.Dir(r.newPath(it.path)), path.Base(db))); err != nil || a.IsFile() {
			return r.leave(ctx, it, cmp.Or[error](err, errLeftOver))
		}
	}
	// Sidecars come first, so that no program finds the database without them.
	for _, side := range t.sidecars {
		_, taken, err := r.walk(ctx, r.newPath(it.path))
		if err == nil && taken {
			err = errLeftOver
		} else if err == nil {
			_, err = r.file(ctx, side, side.ino)
		}
		if err := r.leave(ctx, side, err); err != nil {
			return err
		}
	}
	names, ino := []item{it}, it.ino
	if !it.link {
		names = append(names, r.links[it.ino]...)
	}
	for _, name := range names {
		made, err := r.file(ctx, name, ino)
		if ino = cmp.Or(made, ino); r.leave(ctx, name, err) != nil {
			return err
		}
	}
	return nil
}

// leave notes why an entry stays in the trash. It returns err if that must stop the restore.
func (r *restoring) leave(ctx context.Context, it item, err error) error {
	why := err
	switch kind := honeyant.KindOf(err); {
	case err == nil:
		return nil
	case slices.Contains([]error{errLeftOver, errTwin, errOpen, errOwner, errDenied}, err):
	case kind == honeyant.Exist, kind == honeyant.NotDir:
		why = errTaken
	case kind == honeyant.NotExist, kind == honeyant.Stale, kind == honeyant.CrossDevice:
		why = errGone
	default:
		return err
	}
	text := errors.Unwrap(why).Error()
	if r.missed(ctx, &it, why) {
		r.miss(it.path, text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.result.Skipped++; r.lists(len(it.path)+len(text), len(r.report.LeftOut)) {
		r.report.LeftOut = append(r.report.LeftOut, LeftOut{it.path, text})
	}
	if kind := honeyant.KindOf(why); kind != honeyant.Exist && r.refusal == nil {
		r.refusal = honeyant.E("", kind, it.path, errors.Unwrap(why))
	}
	return nil
}

// file restores what is no directory. link is the inode that it names, if it is only a name.
func (r *restoring) file(ctx context.Context, it item, link honeyant.Ino) (honeyant.Ino, error) {
	to := r.newPath(it.path)
	parent := r.dir(ctx, path.Dir(to))
	origin, err := r.originOf(it)
	if err = cmp.Or(r.mayWrite(parent), err); err != nil {
		return 0, err
	}
	if !r.keeps(parent.gates, origin.Gates, it.uid) {
		if !r.moved || path.Dir(to) != path.Dir(r.w.To) || r.w.To == "/" || it.link {
			return 0, errOpen
		}
		if it.file() && it.mode&0o077 != 0 { // in the trash, so that it is never open
			if _, err := r.Meta.Do(ctx, &meta.SetAttr{Volume: r.Volume, Ino: it.ino.ForSnapshot(), Valid: meta.SetMode, Mode: it.mode &^ 0o077}); err != nil {
				return 0, err
			}
			r.note(noteClosed)
		}
	}
	var restored record.TrashNote
	if it.link && r.load(r.key(record.NoteLink, record.Number(link)), restored.Fields, &err) {
		link = cmp.Or(restored.Ino, link)
	}
	if err != nil {
		return 0, err
	}
	lost, err := r.lostData(&it)
	if err != nil {
		return 0, err
	}
	a, err := r.undelete(ctx, it, parent.ino, to, link)
	if err == nil && lost != "" {
		r.miss(to, lost)
	}
	return a.Ino, err
}

const noteClosed = "It is closed to other users, because its old place was. Open it with chmod or chown."

// originOf reads what was recorded with an entry. Older entries have only the present to go by.
func (r *restoring) originOf(it item) (o record.Origin, err error) {
	var d record.Deleted
	if !r.load(record.DeletedKey(r.Volume, it.id), d.Fields, &err) || d.Origin == nil {
		if strings.HasPrefix(it.path, r.w.Path) {
			o.Gates = r.above
		}
		return o, err
	}
	return *d.Origin, nil
}

func (r *restoring) undelete(ctx context.Context, it item, parent honeyant.Ino, to string, link honeyant.Ino) (honeyant.Attr, error) {
	e, err := meta.Do(ctx, r.Meta, &meta.Undelete{Volume: r.Volume, ID: it.id, Parent: parent, Name: path.Base(to), Link: link})
	if err != nil {
		return honeyant.Attr{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.result.Files++; !it.link {
		r.result.Bytes += it.size
	}
	if r.lists(len(to), len(r.report.Restored)) {
		r.report.Restored = append(r.report.Restored, to)
	}
	return e.Attr, nil
}

// leastListed is how many paths each list of a report has room for in any case.
const leastListed = 20

// lists reports whether a list of the report, which has n paths, has room for more bytes.
func (r *restoring) lists(bytes, n int) bool {
	r.listed += bytes
	return !r.whole || r.listed <= reportBytes || n < leastListed
}

func (r *restoring) note(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.report.Notes, text) {
		r.report.Notes = append(r.report.Notes, text)
	}
}
