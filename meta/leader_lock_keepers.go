package meta

import "github.com/honeyant/honeyant/meta/lease"

// Under a delegation, a machine stores its mapped pages whole. If it keeps the delegation without
// the lease, no recall stands between those pages and another machine's write, which they would
// undo. So such a write waits until the real locks are back, and its machine gets no lease.

// awaitKeeper returns what a change of a file's bytes must wait for. A silent keeper holds it up
// for as long as a lease would.
func awaitKeeper(t *leadership, call *Call, ev *evaluated) []<-chan struct{} {
	f := writtenFile(call.Op)
	if f.Ino == 0 || ev.err != nil {
		return nil
	}
	keeper := t.sessions.get(otherDelegate(ev.tx, f))
	if keeper == nil || t.sessions.silence(keeper) > max(t.ttls.longest()*3/2, t.patience.Wait()) {
		return nil
	}
	returned := t.lockQueue.Recall(f)
	if returned == nil {
		return nil
	}
	if d := t.leases.Unchanged(call.leaseCall(), ev.access(call.Op)); len(d.Wait) > 0 {
		return d.Wait
	}
	return []<-chan struct{}{returned}
}

// writtenFile returns the file whose bytes an operation changes without a lease, if any.
func writtenFile(op Op) lease.OpenFile {
	switch op := op.(type) {
	case *Commit:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
	case *Punch:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
	case *Clone:
		return lease.OpenFile{Volume: op.Volume, Ino: op.Dst}
	case *SetAttr:
		if ChangesData(op) {
			return lease.OpenFile{Volume: op.Volume, Ino: op.Ino}
		}
	}
	return lease.OpenFile{}
}
