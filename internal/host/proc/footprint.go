// This file measures a process's memory so that shared pages count only once over all processes.
// That needs Linux 5.3.

package proc

// Footprint returns p's share of the memory that no file backs, in bytes, also if it is swapped
// out. It may wait while p waits for a file system.
func (p Process) Footprint() (bytes int64) {
	f, kinds := Fields(read(p.path("smaps_rollup"))), []string{"Pss_Anon", "Pss_Shmem", "SwapPss"}
	if f.Text(kinds[0]) == "" {
		f, kinds = p.Status(), []string{"RssAnon", "RssShmem", "VmSwap"}
	}
	for _, kind := range kinds {
		bytes += int64(f.Number(kind, 10) << 10)
	}
	return bytes
}
