package meta

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta/record"
)

// watchSessions closes sessions that have been silent for too long. It also finishes closing those
// that had too many locks for one CloseSession.
func (t *leadership) watchSessions() {
	tick := time.NewTimer(t.tickEvery())
	defer tick.Stop()
	for {
		select {
		case <-t.ctx.Done():
			return
		case id := <-t.dead:
			t.closeSession(id)
		case <-tick.C:
			tick.Reset(worker.Align(t.tickEvery()))
			if t.stalled() {
				t.l.o.Log.Warn("leader was paused; session timeouts are reset", "ttl", t.l.o.SessionTTL)
				t.sessions.resetTimeouts()
			}
			t.ticked.Store(int64(time.Since(t.sessions.born)))
			wait.Wake(t.patience.wake)
			for _, s := range t.sessions.list() {
				if t.sessions.dead(s, t.l.o.DeadAfter) {
					t.l.o.Log.Warn("session closed after long silence", "session", s.id, "node", s.node, "name", s.name, "silence", t.sessions.silence(s))
					t.closeSession(s.id)
				}
			}
		}
	}
}

func (t *leadership) tickEvery() time.Duration { return min(time.Second, t.l.o.SessionTTL/4) }

// stalled reports whether this process was paused. Messages from sessions may then be unread, so
// their silence proves nothing.
func (t *leadership) stalled() bool {
	return time.Since(t.sessions.born)-time.Duration(t.ticked.Load()) > 3*t.tickEvery()
}

// closeSession closes a session. That fails only if the leadership ends, and the next leader then
// finds the session again.
func (t *leadership) closeSession(id honeyant.SessionID) {
	s := t.sessions.get(id)
	unused := s != nil && s.fresh.Load() // no machine knows of it
	if _, err := t.do(t.ctx, &Call{Op: &CloseSession{Session: id, expire: !unused}}); err != nil && t.ctx.Err() == nil {
		t.l.o.Log.Error("session cannot be closed", "session", id, "error", err)
	}
}

func (t *leadership) wakeReaper() { wait.Wake(t.reaper) }

// reapSlice is the number of steps per Reap. They fill about one batch.
const reapSlice = 500

// reap is the reaper goroutine. It deletes orphans, frees queued data, recounts quotas and applies
// changed policies.
func (t *leadership) reap() {
	tick := time.NewTicker(30 * time.Second) // in case a step failed
	defer tick.Stop()
	turn := time.NewTimer(orphanTurn)
	defer turn.Stop()
	t.wakeReaper()
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-turn.C:
			turn.Reset(worker.Align(orphanTurn + worker.Pulse/2))
			if !t.fresh.turn() {
				continue
			}
		case <-t.reaper:
		case <-tick.C:
		}
		if err := t.reapAll(); err != nil && t.ctx.Err() == nil && !errors.Is(err, honeyant.Unsupported) {
			t.l.o.Log.Error("deleted data cannot be freed", "error", err)
		}
		if err := t.recountAll(); err != nil && t.ctx.Err() == nil {
			t.l.o.Log.Error("cannot count the files of a quota", "error", err)
		}
		if err := t.retagAll(); err != nil && t.ctx.Err() == nil {
			t.l.o.Log.Error("cannot apply policies to their trees", "error", err)
		}
	}
}

func (t *leadership) reapAll() error {
	var volumes []honeyant.VolumeID
	prefix := []byte{record.TabVolume}
	err := t.l.state.View().Scan(prefix, kv.PrefixEnd(prefix), func(k, _ []byte) bool {
		if len(k) == 5 {
			volumes = append(volumes, honeyant.VolumeID(binary.BigEndian.Uint32(k[1:])))
		}
		return true
	})
	for _, v := range volumes {
		for left := err == nil && t.ctx.Err() == nil; left; {
			var reply Reply
			if reply, err = t.do(t.ctx, &Call{Op: &Reap{Volume: v, Limit: reapSlice}}); err != nil {
				return err
			}
			r, ok := reply.(*ReapReply)
			left = ok && r.Left
		}
	}
	return err
}

// retagAll runs Retag until all changed policies are applied. It gives up on a tree that it cannot
// walk. That tree's chunks keep their old policy until the policy is set again.
func (t *leadership) retagAll() (err error) {
	defer worker.Catch(t.ctx, &err)
	for t.ctx.Err() == nil {
		job, ok, err := nextRetag(newTx(t.l.state.View(), Env{}))
		if err != nil || !ok || job.Ino == allInodes && t.l.state.Level() < feature.Tags {
			return err
		}
		began := time.Now()
		reply, err := t.do(t.ctx, &Call{Op: job})
		if r, ok := reply.(*RetagReply); err == nil && ok && job.Ino == allInodes && len(r.Next) > 0 {
			// It may take hours: leave half of the time to programs, and let the reaper have its
			// turn. The new cursor has woken it.
			select {
			case <-t.ctx.Done():
			case <-time.After(min(time.Since(began), time.Second)):
			}
			return nil
		}
		if r, ok := reply.(*RetagReply); err == nil && ok && len(r.Next) == 0 {
			t.l.retags.Add(1)
		}
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, honeyant.NotLeader) || errors.Is(err, honeyant.Unavailable) {
				return err
			}
			t.l.o.Log.Error("cannot apply a policy to its tree", "inode", job.Ino, "error", err)
			if _, err := t.do(t.ctx, &Call{Op: &Retag{Volume: job.Volume, Ino: job.Ino, After: job.After, GiveUp: true}}); err != nil {
				return err
			}
		}
	}
	return nil
}
