// This file serves the page that the visitor of a link sees. It is the same text for all links in
// all states, so it tells nothing of one. Its script asks the link's door for the rest.

package sharing

import (
	_ "embed"
	"net/http"
	"strings"
	"sync"

	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/internal/webui"
)

var (
	//go:embed visitpage.html
	pageHTML string
	//go:embed visitpage.css
	pageCSS string
	//go:embed visitpage_words.js
	wordsJS string
	//go:embed visitpage_send.js
	sendJS string
	//go:embed visitpage.js
	pageJS string
)

var visitPage = sync.OnceValue(func() http.Handler {
	words, upload, style := web.Assets()
	script := words + wordsJS + web.GalleryScript() + upload + sendJS + pageJS
	parts := strings.NewReplacer("/*style*/", style+web.GalleryStyle+pageCSS, "/*script*/", script, "<!--viewer-->", web.GalleryViewer)
	return webui.Handler(parts.Replace(pageHTML))
})

// servePage sends the page with a status.
func servePage(w http.ResponseWriter, r *http.Request, status int) {
	// Without the request's conditions and ranges, the answer is always the whole page.
	visitPage().ServeHTTP(pageAnswer{w, status}, &http.Request{Method: r.Method})
}

// pageAnswer keeps the address, which is a secret, from referrers, caches and search engines.
type pageAnswer struct {
	http.ResponseWriter
	status int
}

func (a pageAnswer) WriteHeader(int) {
	h := a.Header()
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Robots-Tag", "noindex, nofollow")
	h.Del("ETag")
	h.Del("Accept-Ranges")
	a.ResponseWriter.WriteHeader(a.status)
}
