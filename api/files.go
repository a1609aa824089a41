package api

// LostFile is a name of a file that has lost data.
type LostFile struct {
	Path      string `json:"path"` // from the root of the volume
	SizeBytes uint64 `json:"size_bytes"`
	LostBytes uint64 `json:"lost_bytes"`
}

// LostRequest asks for a page of the lost files, or gives them up.
type LostRequest struct {
	After []byte `json:"after,omitempty"` // Next of the page before
	// Chunks is FsckReport.LostChunks as the person saw it. Nothing is given up if more are lost.
	Chunks uint64 `json:"lost_chunks"`
}

// LostPage lists lost files. It may be empty although more follow.
type LostPage struct {
	Files []LostFile `json:"files"`
	Next  []byte     `json:"next,omitempty"` // empty: that was all
}

// PolicyCost estimates what a change of policy does to the files that exist.
type PolicyCost struct {
	Policy       PolicyStatus `json:"policy"` // as it would be
	Files        uint64       `json:"files"`  // that it applies to, without those kept in the metadata
	Bytes        uint64       `json:"bytes"`
	CopiedBytes  uint64       `json:"copied_bytes"`
	DroppedBytes uint64       `json:"dropped_bytes"` // less if other files share the data
	Partial      bool         `json:"partial"`       // the tree is too large to count it all
	Removes      bool         `json:"removes_copies"`
}
