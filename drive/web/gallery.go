// This file has what the drive's page and a link's page show alike: the grid of thumbnails
// and the viewer. A page puts Script after its words, and has a table whose body is #rows.

package web

import _ "embed"

var (
	//go:embed basics.js
	basics string
	//go:embed grid.js
	grid string
	//go:embed viewer.js
	viewer string

	// GalleryStyle follows the page's own.
	//
	//go:embed gallery.css
	GalleryStyle string

	// GalleryViewer is the dialog.
	//
	//go:embed viewer.html
	GalleryViewer string
)

// GalleryScript returns the scripts. They call the page's request and addRows, and read its list
// shown.
func GalleryScript() string { return basics + viewer + grid }
