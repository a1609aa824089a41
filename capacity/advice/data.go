package advice

import (
	"cmp"
	"time"
)

// Data describes what a colony stores and reads, as measured.
type Data struct {
	FilesGB     float64 `json:"files_gb"` // once and uncompressed, with snapshots and the trash
	TrashGB     float64 `json:"trash_gb"`
	ColdGB      float64 `json:"cold_gb"`           // moved to a tier
	DiskGB      float64 `json:"disk_gb"`           // all copies on machines, as stored
	Compression float64 `json:"compression_ratio"` // on machines; at least 1

	Copies     int `json:"copies"`             // that the root's policy asks for
	DiskCopies int `json:"copies_on_machines"` // on average, of the data that has any

	Cache CacheUse `json:"cache"`
}

// CacheUse counts the bytes read through disk caches. Hits include those in a neighbour's cache.
type CacheUse struct {
	Hits         int64 `json:"hit_bytes"`
	Misses       int64 `json:"miss_bytes"`
	BucketHits   int64 `json:"bucket_hit_bytes"` // of Hits
	BucketMisses int64 `json:"bucket_miss_bytes"`
}

// Plus returns the sum of c and d.
func (c CacheUse) Plus(d CacheUse) CacheUse {
	return CacheUse{c.Hits + d.Hits, c.Misses + d.Misses, c.BucketHits + d.BucketHits, c.BucketMisses + d.BucketMisses}
}

// Monthly scales counters that have run for longer than a month down to one.
func (c CacheUse) Monthly(age time.Duration) CacheUse {
	const month = 730 * time.Hour
	scale := func(n int64) int64 { return int64(float64(n) * (float64(month) / float64(max(month, age)))) }
	return CacheUse{scale(c.Hits), scale(c.Misses), scale(c.BucketHits), scale(c.BucketMisses)}
}

// LiveShare returns the share of the data that is not in the trash.
func (d Data) LiveShare() float64 { return 1 - share(d.TrashGB, d.FilesGB) }

// ColdShare returns the share of the data that a tier holds, or is assumed to.
func (d Data) ColdShare() float64 { return cmp.Or(share(d.ColdGB, d.FilesGB), coldShare) }

// bucketHitRate returns the share of reads from buckets that need no download.
func (d Data) bucketHitRate() float64 {
	return share(float64(d.Cache.BucketHits), float64(d.Cache.BucketHits+d.Cache.BucketMisses))
}

func share(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return min(1, part/whole)
}
