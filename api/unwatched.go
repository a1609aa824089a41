package api

// Unwatched are the inotify watches that miss changes from other machines, for lack of memory.
type Unwatched struct {
	Count int      `json:"count"`
	Paths []string `json:"paths"` // of some of their directories, as far as the caller may see them
}
