// Package doc gives the manual to `honeyant help`, and exports nothing. It cannot lie under
// internal, because Go embeds only files below a package's own directory.
package doc

import (
	"embed"

	"github.com/honeyant/honeyant/internal/manual"
)

// pages has the index and the pages for users. The daemon locks its program in memory, so the
// patterns leave out commands.md and gateway-commands.md, which repeat --help.
//
//go:embed README.md moved.txt guides access tools
//go:embed reference/[^cg]*.md reference/con*.md reference/g[^a]*.md
var pages embed.FS

func init() { manual.Files = pages }
