package web

import (
	"bufio"
	"cmp"
	"fmt"
	"html"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// WantsLinks reports whether a request for a directory asks for neither JSON nor plain text.
func WantsLinks(r *http.Request) bool {
	accepted := strings.ToLower(strings.Join(r.Header.Values("Accept"), ","))
	return !strings.Contains(accepted, "application/json") && !strings.Contains(accepted, "text/plain")
}

// ServeLinks sends a directory as a list of links, for wget and the like. Caddy's list would be
// built in memory, at kilobytes a name. Each thousand names are sorted.
func ServeLinks(w http.ResponseWriter, dir fs.ReadDirFile) {
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'")
	h.Set("Cache-Control", cmp.Or(h.Get("Cache-Control"), "no-cache"))
	out := bufio.NewWriter(w)
	out.WriteString("<!DOCTYPE html>\n<title>Files</title>\n<ul>\n")
	for {
		some, err := dir.ReadDir(1000)
		if err == io.EOF {
			break
		}
		slices.SortFunc(some, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
		for _, e := range some {
			slash := ""
			if e.IsDir() {
				slash = "/"
			}
			fmt.Fprintf(out, "<li><a href=\"./%s%s\">%s%[2]s</a>\n", html.EscapeString(url.PathEscape(e.Name())), slash, html.EscapeString(e.Name()))
		}
		if err != nil || out.Flush() != nil {
			panic(http.ErrAbortHandler) // half a list must not look whole
		}
	}
	out.WriteString("</ul>\n")
	out.Flush()
}
