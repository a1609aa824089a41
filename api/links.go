package api

import "github.com/honeyant/honeyant"

// LinkRequest links a bucket at a path. For an unlink, only the path counts.
type LinkRequest struct {
	Path           string                     `json:"path"`
	InVolume       bool                       `json:"in_volume,omitempty"` // Path is from the volume's root, not on a mount
	Location       honeyant.BucketLocation    `json:"location"`
	Credentials    honeyant.BucketCredentials `json:"credentials"`
	RefreshSeconds int64                      `json:"refresh_seconds,omitempty"` // 0: as before, or the default
	Prices         *Offer                     `json:"prices,omitempty"`
	// UsualPrices apply if Prices were never given.
	UsualPrices *Offer `json:"usual_prices,omitempty"`
}

// LinkStatus is a bucket that is shown as a directory.
type LinkStatus struct {
	Path           string `json:"path"` // from the volume's root
	URL            string `json:"url"`
	Endpoint       string `json:"endpoint,omitempty"`
	RefreshSeconds int64  `json:"refresh_seconds"`
	Plan           string `json:"plan,omitempty"`
	Problem        string `json:"problem,omitempty"` // why this machine cannot list it
}

// LinkUsage is what all machines have asked of a linked bucket in this month (UTC).
type LinkUsage struct {
	Name   string               `json:"name"`
	Usage  honeyant.BucketUsage `json:"usage"`
	Public bool                 `json:"public,omitempty"` // its owner pays
	Prices *Offer               `json:"prices,omitempty"`
	Cost   *BucketCost          `json:"cost,omitempty"` // without storage; nil without prices
}
