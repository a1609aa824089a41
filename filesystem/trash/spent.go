package trash

// This file drops rotated database logs and PHP sessions from the trash. It judges them a little
// after their deletion, which at first looks like the start of an `rm -r`. A log goes only if a
// later one of its series exists in the same, owned directory.

import (
	"context"
	"path"
	"time"

	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/record"
)

// spentAfter outlasts the removal of a directory of logs.
const spentAfter = time.Minute

// lookBack is how many of the newest entries a new leader judges. The others expire as usual.
const lookBack = 100

// sessionPaths matches each session that the gateway has PHP keep.
var sessionPaths = lazyregexp.New(`/\.honeyant/(php-sessions|sessions/[^/]+)/sess_`)

// logNames has, by the name of their directory, patterns for a log's number and series.
var logNames = map[string]*lazyregexp.Regexp{
	"appendonlydir": lazyregexp.New(`^appendonly\.aof\.(\d+)\.(base|incr)\.(?:aof|rdb)$`),
	"pg_wal":        lazyregexp.New(`^([0-9A-F]{24})()$`),
}

func logPattern(at string) *lazyregexp.Regexp { return logNames[path.Base(path.Dir(at))] }

// dropSpent purges old logs and sessions.
func (j *tender) dropSpent(ctx context.Context, p *worker.Pace, s *record.Trash) (more bool, err error) {
	if j.judged == 0 && s.Last > lookBack {
		j.judged = s.Last - lookBack
	}
	if j.judged >= s.Last {
		return false, nil
	}
	var ids []uint64
	var logs []item
	last, read := s.Last, 0
	err = j.scanAfter(record.TabDeleted, j.judged, func(id uint64, d *record.Deleted) bool {
		more = read == stepEntries
		read++
		isLog := logPattern(d.Path) != nil
		switch {
		case more || isLog && j.o.Now().Sub(d.At.Std()).Abs() < spentAfter:
			last = id - 1
			return false
		case isLog:
			logs = append(logs, itemOf(id, d, d.Path))
		case sessionPaths.MatchString(d.Path):
			ids = append(ids, id)
		}
		return true
	})
	for i := range logs {
		if j.superseded(&logs[i]) {
			ids = append(ids, logs[i].id)
		}
	}
	if err == nil {
		err = j.drop(ctx, p, ids, 0)
	}
	if err == nil {
		j.judged = last
	}
	return more, err
}

// superseded reports whether a later log exists. In doubt, none does.
func (b Bin) superseded(it *item) (later bool) {
	pattern := logPattern(it.path)
	old := pattern.FindStringSubmatch(path.Base(it.path))
	var dir record.Inode
	var failed error
	if old == nil || !it.file() || !b.load(record.InoKey(record.TabInode, b.Volume, it.parent), dir.Fields, &failed) || dir.Attr.Tree == 0 {
		return false
	}
	prefix, read := record.InoKey(record.TabDentry, b.Volume, it.parent), 0
	err := b.State.Scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
		_, name := record.SplitDentry(k)
		if live := pattern.FindStringSubmatch(name); live != nil && live[2] == old[2] {
			later = len(live[1]) > len(old[1]) || len(live[1]) == len(old[1]) && live[1] > old[1]
		}
		read++
		return !later && read < stepEntries
	})
	return later && err == nil
}
