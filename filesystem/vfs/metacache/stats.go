package metacache

import "time"

// JournalStats are statistics of the changes made under exclusive leases.
type JournalStats struct {
	Held    int           // inodes held exclusively
	Memory  int64         // approximate bytes of their state
	Records int           // changes that the leader has not acknowledged
	Bytes   int64         // approximate size of these
	Age     time.Duration // of the first of them
	Local   uint64        // operations run without the leader, including reads
	Taken   uint64        // leases granted on request
	Recalls uint64        // inodes that the leader recalled
	Flushes uint64        // batches of records sent
	Slowest time.Duration // the longest flush
	Lost    uint64        // changes that were lost: refused, or not accepted in time
}

// Stats returns the current statistics of the journal.
func (st *State) Stats() JournalStats {
	st.mu.Lock()
	defer st.mu.Unlock()
	s := JournalStats{
		Held: st.heldInodes.shadow.Len(), Memory: st.heldInodes.shadow.Bytes(), Records: len(st.journal.records), Bytes: st.journal.bytes,
		Local: st.applier.local.Load(), Taken: st.taker.taken.Load(), Recalls: st.returner.recalls.Load(), Flushes: st.flusher.flushes.Load(),
		Slowest: time.Duration(st.flusher.slowest.Load()), Lost: st.flusher.lost.Load(),
	}
	if len(st.journal.records) > 0 {
		s.Age = time.Since(st.journal.records[0].at)
	}
	return s
}
