// Package doc holds the manual for `honeyant help`. It lies beside the pages because Go embeds only
// files below a package's own directory.
package doc

import "embed"

// Pages has the index and the pages for users. The daemon locks its program in memory, so the
// patterns leave out commands.md and gateway-commands.md, which repeat --help.
//
//go:embed README.md guides access tools
//go:embed reference/[^cg]*.md reference/con*.md reference/g[^a]*.md
var Pages embed.FS
