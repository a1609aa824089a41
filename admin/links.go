package admin

import "github.com/honeyant/honeyant/bucket"

// LinkRequest links a bucket at a path. For an unlink, only the path counts.
type LinkRequest struct {
	Path           string             `json:"path"`
	InVolume       bool               `json:"in_volume,omitempty"` // Path is from the volume's root, not on a mount
	Location       bucket.Location    `json:"location"`
	Credentials    bucket.Credentials `json:"credentials"`
	RefreshSeconds int64              `json:"refresh_seconds,omitempty"` // 0: as before, or the default
}

// LinkStatus is a bucket that is shown as a directory.
type LinkStatus struct {
	Path           string `json:"path"` // from the volume's root
	URL            string `json:"url"`
	Endpoint       string `json:"endpoint,omitempty"`
	RefreshSeconds int64  `json:"refresh_seconds"`
	Problem        string `json:"problem,omitempty"` // why this machine cannot list it
}
