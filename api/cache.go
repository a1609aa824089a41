package api

// CacheStatus is a machine's disk cache. The counters run from the daemon's start.
type CacheStatus struct {
	Path           string `json:"path"`
	Takes          string `json:"takes"` // all, buckets or nothing
	UsedBytes      int64  `json:"used_bytes"`
	LimitBytes     int64  `json:"limit_bytes"`
	RoomBytes      int64  `json:"room_bytes"` // the limit, or less if the disk is short of space
	HitBytes       int64  `json:"hit_bytes"`
	NeighbourBytes int64  `json:"neighbour_bytes"`
	MissBytes      int64  `json:"miss_bytes"`
	DamagedFrames  int64  `json:"damaged_frames"`
	Problem        string `json:"problem,omitempty"` // why there is no cache
}
