// Package gallery has what the drive's page and a link's page show alike: the grid of thumbnails
// and the viewer. A page puts Script after its words, and has a table whose body is #rows.
package gallery

import _ "embed"

var (
	//go:embed basics.js
	basics string
	//go:embed grid.js
	grid string
	//go:embed viewer.js
	viewer string

	// Style follows the page's own.
	//
	//go:embed gallery.css
	Style string

	// Viewer is the dialog.
	//
	//go:embed viewer.html
	Viewer string
)

// Script returns the scripts. They call the page's request and addRows, and read its list shown.
func Script() string { return basics + viewer + grid }
