// This file has the messages by which a gateway asks the leader for the earlier versions of
// a path in the trash. Nothing of it is stored. Paths and names are escaped by parse.EscapePath.

package record

// TrashQuery asks for the entries of the path Name below the directory Dir.
type TrashQuery struct {
	Dir      string `json:"dir"`
	Name     string `json:"name"`
	ID       uint64 `json:"id,omitempty"`       // only this entry
	Contents bool   `json:"contents,omitempty"` // instead of it, what went with it and lay right in it
	Before   uint64 `json:"before,omitempty"`   // Page.Next
}

// TrashPage has entries, the newest first.
type TrashPage struct {
	Entries []TrashedVersion `json:"entries"`
	Next    uint64           `json:"next,omitempty"`   // 0: this is the last page
	Behind  bool             `json:"behind,omitempty"` // some are too new to have a Place
}

// TrashedVersion is a deleted name.
type TrashedVersion struct {
	ID   uint64 `json:"id"`
	Name string `json:"name"` // without its directory
	Dir  bool   `json:"dir,omitempty"`
	Ino  uint64 `json:"ino"` // before its deletion
	UID  uint32 `json:"uid"`
	Size int64  `json:"size"`
	// Place is where a regular file can be read, from the volume's root. It is empty for all else,
	// and for one of several hard links.
	Place string `json:"place,omitempty"`

	Deleted     int64 `json:"deleted"` // in Unix milliseconds
	Seconds     int64 `json:"mtime_seconds"`
	Nanoseconds int64 `json:"mtime_nanoseconds"`
}
