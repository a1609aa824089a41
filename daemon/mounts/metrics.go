package mounts

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/VictoriaMetrics/metrics"

	"github.com/honeyant/honeyant/filesystem/fuse"
)

// Metrics writes the counters of this node's mounts.
func (m *Table) Metrics(w io.Writer, gauge func(string, uint64)) {
	m.mu.Lock()
	v, list, missing := m.volume, maps.Clone(m.list), len(m.wanted)
	m.mu.Unlock()
	gauge("honeyant_mounts", uint64(len(list)))
	gauge("honeyant_mounts_missing", uint64(missing))
	if v == nil {
		return
	}
	st := v.Stats()
	gauge("honeyant_volume_open_files", uint64(st.OpenFiles))
	gauge("honeyant_volume_inodes", uint64(st.Inodes))
	gauge("honeyant_volume_dirty_bytes", uint64(max(0, st.DirtyBytes+st.FlyingBytes)))
	gauge("honeyant_volume_read_cache_bytes", uint64(max(0, st.ReadCacheBytes)))
	var fenced uint64
	if st.Fenced {
		fenced = 1
	}
	gauge("honeyant_volume_fenced", fenced)
	gauge("honeyant_volume_held_inodes", uint64(st.Journal.Held))
	gauge("honeyant_volume_held_bytes", uint64(max(0, st.Journal.Memory)))
	gauge("honeyant_volume_journal_records", uint64(st.Journal.Records))
	gauge("honeyant_volume_journal_bytes", uint64(max(0, st.Journal.Bytes)))
	gauge("honeyant_volume_journal_age_milliseconds", uint64(st.Journal.Age.Milliseconds()))
	gauge("honeyant_volume_slowest_flush_milliseconds", uint64(st.Journal.Slowest.Milliseconds()))
	metrics.WriteCounterUint64(w, "honeyant_volume_local_operations_total", st.Journal.Local)
	metrics.WriteCounterUint64(w, "honeyant_volume_leases_taken_total", st.Journal.Taken)
	metrics.WriteCounterUint64(w, "honeyant_volume_leases_recalled_total", st.Journal.Recalls)
	metrics.WriteCounterUint64(w, "honeyant_volume_flushes_total", st.Journal.Flushes)
	metrics.WriteCounterUint64(w, "honeyant_volume_lost_changes_total", st.Journal.Lost)
	metrics.WriteCounterUint64(w, "honeyant_volume_written_bytes_total", st.BytesWritten)
	metrics.WriteCounterUint64(w, "honeyant_volume_read_bytes_total", st.BytesRead)
	metrics.WriteCounterUint64(w, "honeyant_volume_lost_writes_total", st.LostWrites)
	metrics.WriteCounterUint64(w, "honeyant_volume_cache_hits_total", st.CacheHits)
	metrics.WriteCounterUint64(w, "honeyant_volume_cache_misses_total", st.CacheMisses)
	gauge("honeyant_volume_remembered_inodes", uint64(st.Names.Inodes))
	gauge("honeyant_volume_remembered_bytes", uint64(max(0, st.Names.Bytes)))
	metrics.WriteCounterUint64(w, "honeyant_volume_names_hits_total", st.Names.Hits)
	metrics.WriteCounterUint64(w, "honeyant_volume_names_misses_total", st.Names.Misses)
	metrics.WriteCounterUint64(w, "honeyant_volume_names_recalled_total", st.Names.Recalls)
	fuseMetrics(w, list)
}

// fuseMetrics writes each mount's request and cache counters. The samples of one metric must be
// adjacent.
func fuseMetrics(w io.Writer, list map[string]*mounted) {
	paths := slices.Sorted(maps.Keys(list))
	kept := func(name string, count func(fuse.KeptStats) uint64) {
		for _, path := range paths {
			metrics.WriteCounterUint64(w, fmt.Sprintf("honeyant_fuse_kept_%s_total{path=%q}", name, path), count(list[path].fs.Kept()))
		}
	}
	kept("given", func(k fuse.KeptStats) uint64 { return k.Given })
	kept("names_expired", func(k fuse.KeptStats) uint64 { return k.Expiries })
	kept("inodes_expired", func(k fuse.KeptStats) uint64 { return k.Invalidations })
	for _, path := range paths {
		requests := list[path].fs.Requests()
		for _, op := range slices.Sorted(maps.Keys(requests)) {
			metrics.WriteCounterUint64(w, fmt.Sprintf("honeyant_fuse_requests_total{path=%q,op=%q}", path, op), requests[op])
		}
	}
}
