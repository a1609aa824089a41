package handlers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/lossbook"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	// lossAge is how long `status` lists a lost write.
	lossAge = 24 * time.Hour
	// shownLosses is how many of them it lists.
	shownLosses = 3
	// lossPage is how many entries of the record are in memory at a time.
	lossPage = 64 * meta.MaxLossBatch
	// recordDeadline bounds the wait for the record of losses.
	recordDeadline = 10 * time.Second
	// searchPatience is how long a list waits for paths that the leader is looking for.
	searchPatience = 3 * time.Second
)

// losses lists and acknowledges the colony's record of losses, and those that this machine holds.
type losses struct {
	self honeyant.NodeID
	log  *slog.Logger
	meta meta.Doer // wherever the leader is
	book *lossbook.Book
	// holders counts the losses that each machine holds, of those that answer.
	holders func(context.Context) map[honeyant.NodeID]int
}

// recorded reads a page of the colony's record.
func (lo *losses) recorded(ctx context.Context, after []byte) (meta.LossesReply, error) {
	ctx, cancel := context.WithTimeout(ctx, recordDeadline)
	defer cancel()
	return lossbook.Read(ctx, lo.meta, after, lossPage, nil)
}

// list returns the page that follows a mark. The first page also has what this machine holds.
func (lo *losses) list(ctx context.Context, last api.LossMark) (api.LossList, error) {
	list := api.LossList{Losses: []api.Loss{}, Seen: api.LossMark{After: last.Next}}
	// What is delivered meanwhile must show, so the holders come before the record.
	for _, id := range slices.Sorted(maps.Keys(lo.holders(ctx))) {
		if id != lo.self {
			list.Elsewhere = append(list.Elsewhere, id.String())
		}
	}
	var held, all []record.Loss
	for began := time.Now(); ; {
		if len(last.Next) == 0 {
			held, list.Seen.Held = lo.book.Held()
		}
		page, err := lo.recorded(ctx, last.Next)
		if all, list.Seen.Record, list.Seen.Next = page.Losses, page.Number, page.Next; err != nil {
			if list.Unreached = honeyant.Plain(err); errors.Is(err, context.DeadlineExceeded) {
				list.Unreached = "no leader answers"
			}
			break
		}
		moving := len(held) > 0 || slices.ContainsFunc(all, func(l record.Loss) bool { return l.Unsought() })
		if !moving || time.Since(began) > searchPatience || wait.For(ctx, searchPatience/10) != nil {
			break
		}
	}
	ctx, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	copies := newConflictCopies(lo.meta)
	for i, l := range append(all, held...) {
		one := api.Loss{Kind: l.Kind.String(), Path: lo.locate(ctx, &l), Inode: uint64(l.Ino), First: l.First.Std(), Last: l.At.Std(),
			Count: l.Count, Bytes: l.Bytes, Changes: l.Changes, Detail: copies.detail(ctx, &l), Rest: l.Rest, Held: i >= len(all), Searching: i < len(all) && l.Unsought()}
		if l.Node != 0 {
			one.Node = l.Node.String()
		}
		list.Losses = append(list.Losses, one)
	}
	if list.Unreached == "" {
		size, err := meta.ConflictBytes(ctx, lo.meta)
		if err != nil {
			lo.log.Warn("cannot read the size of /.conflicts", "error", err)
		}
		list.ConflictBytes = size
	}
	slices.SortFunc(list.Losses, func(a, b api.Loss) int { return cmp.Or(a.Last.Compare(b.Last), cmp.Compare(a.Path, b.Path)) })
	return list, nil
}

// count counts the losses on record and those that machines hold.
func (lo *losses) count(ctx context.Context) (n uint64, err error) {
	for _, held := range lo.holders(ctx) {
		n += uint64(held)
	}
	ctx, cancel := context.WithTimeout(ctx, recordDeadline)
	defer cancel()
	_, recorded, err := sumLosses(ctx, lo.meta)
	return n + recorded, err
}

// acknowledge removes the losses of a list. Those that came or changed since then stay.
func (lo *losses) acknowledge(ctx context.Context, seen api.LossMark) (api.None, error) {
	for more := seen.Record > 0; more; {
		r, err := meta.Do(ctx, lo.meta, &meta.AckLosses{Seen: seen.Record, After: seen.After, Until: seen.Next})
		if err != nil {
			return api.None{}, err
		}
		more = r.More
	}
	lo.log.Info("a person has acknowledged the losses")
	return api.None{}, lo.book.Ack(ctx, seen.Held)
}

// addHeld adds what this machine holds to its facts.
func (lo *losses) addHeld(ctx context.Context, f *alerts.Facts) {
	held, _ := lo.book.Held()
	ctx, cancel := context.WithTimeout(ctx, factsDeadline/3) // the leader must get the facts in time
	defer cancel()
	sum := func(all []record.Loss) *alerts.Losses {
		if len(all) == 0 {
			return nil
		}
		l := newestLoss(all)
		return &alerts.Losses{Count: int(countLosses(all)), Newest: orInode(lo.locate(ctx, &l), l.Ino), Reason: l.Detail}
	}
	f.Held = sum(held)
	f.Lost = sum(slices.DeleteFunc(held, func(l record.Loss) bool {
		return !(&alerts.Recorded{Kind: l.Kind, Last: l.At.Std()}).Critical(time.Now())
	}))
}

// lostWrites lists this machine's recent lost writes, the newest first. It reads the colony's
// record only if s says that it has any.
func (lo *losses) lostWrites(ctx context.Context, s *api.Status) (list []api.LostWrite) {
	ctx, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	all, _ := lo.book.Held()
	if slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return f.Key == "loss/"+record.LossWrite.String() }) {
		page, _ := lo.recorded(ctx, nil) // writes come first; the finding says enough without them
		all = append(all, page.Losses...)
	}
	slices.SortStableFunc(all, func(a, b record.Loss) int { return b.At.Std().Compare(a.At.Std()) })
	for _, l := range all {
		if len(list) < shownLosses && l.Kind == record.LossWrite && l.Node == lo.self && time.Since(l.At.Std()) <= lossAge {
			list = append(list, api.LostWrite{Path: orInode(lo.locate(ctx, &l), l.Ino), At: l.At.Std(), Bytes: int64(l.Bytes), Changes: int(l.Changes), Reason: l.Detail})
		}
	}
	return list
}

// locate returns the path of a loss, as far as it is known. The leader has not yet looked for that
// of a held one.
func (lo *losses) locate(ctx context.Context, l *record.Loss) string {
	if !l.Sought && (l.Dir != 0 || l.Ino != 0 && l.Path == "") {
		if p, err := meta.Do(ctx, lo.meta, &meta.Path{Volume: honeyant.MainVolume, Ino: cmp.Or(l.Dir, l.Ino)}); err == nil && !p.Orphan {
			return path.Join(p.Path, l.Path)
		}
	}
	return knownPath(l)
}

// knownPath marks a path whose beginning is not known.
func knownPath(l *record.Loss) string {
	if l.Ino != 0 && l.Path != "" && !path.IsAbs(l.Path) {
		return ".../" + l.Path
	}
	return l.Path
}

func orInode(path string, ino honeyant.Ino) string {
	if ino == 0 {
		return cmp.Or(path, "not known")
	}
	return cmp.Or(path, fmt.Sprintf("inode %d", ino))
}

// LostWrite turns what a volume of this node has lost into an entry for the record.
func LostWrite(self honeyant.NodeID, l vfs.Loss) record.Loss {
	one := record.Loss{Kind: record.LossWrite, Node: self, Ino: l.Ino, Bytes: uint64(l.Bytes), Changes: uint64(l.Changes)}
	if l.Name != "" {
		one.Dir, one.Path = l.Dir, l.Name
	}
	if l.Err != nil {
		one.Detail = strings.TrimPrefix(honeyant.Plain(l.Err), fmt.Sprintf("inode %d: ", l.Ino))
	}
	return one
}

func countLosses(all []record.Loss) (n uint64) {
	for i := range all {
		n += all[i].Count
	}
	return n
}

func newestLoss(all []record.Loss) record.Loss {
	return slices.MaxFunc(all, func(a, b record.Loss) int {
		return cmp.Or(a.At.Std().Compare(b.At.Std()), cmp.Compare(a.Number, b.Number))
	})
}

// sumLosses sums up the colony's record by kind.
func sumLosses(ctx context.Context, d meta.Doer) (sums []alerts.Recorded, total uint64, err error) {
	r, err := meta.Do(ctx, d, &meta.ListLosses{Sums: true})
	if err != nil {
		return nil, 0, err
	}
	for _, l := range r.Losses {
		sums = append(sums, summarize(ctx, d, &l))
	}
	return sums, countLosses(r.Losses), nil
}
