// The page has no build step, and runs only the script that its policy names by hash. So its files
// are joined once, in a fixed order: the list first, then each file of features/.

package web

import (
	"embed"
	"io/fs"
	"net/http"
	"strings"
	"sync"

	"github.com/honeyant/honeyant/internal/webui"
)

//go:embed page.html page.css words.js upload.js page.js features
var pageFiles embed.FS

var page = sync.OnceValue(func() http.Handler {
	style := joinFiles("page.css", "features/*.css") + GalleryStyle
	script := joinFiles("words.js", "upload.js") + GalleryScript() + joinFiles("page.js", "features/*.js")
	parts := strings.NewReplacer("/*style*/", style, "/*script*/", script, "<!--viewer-->", GalleryViewer)
	return webui.Handler(parts.Replace(joinFiles("page.html")))
})

// Assets returns what the pages of links and invitations share with the drive's page.
func Assets() (words, upload, style string) {
	return joinFiles("words.js"), joinFiles("upload.js"), joinFiles("page.css")
}

func joinFiles(patterns ...string) string {
	var all strings.Builder
	for _, pattern := range patterns {
		names, _ := fs.Glob(pageFiles, pattern) // the patterns are constants
		for _, name := range names {
			text, _ := pageFiles.ReadFile(name) // it is built in
			all.Write(text)
		}
	}
	return all.String()
}
