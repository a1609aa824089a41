// Package webui serves pages that are built into the program. Their scripts are inline and are
// allowed by hash, so that nothing else runs, not even a file that was uploaded to the same site.
package webui

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Hashes returns the sources of a Content-Security-Policy for the page's elements with this tag.
func Hashes(page, tag string) string {
	var sources []string
	for _, rest := range strings.Split(page, "<"+tag+">")[1:] {
		text, _, _ := strings.Cut(rest, "</"+tag+">")
		sum := sha256.Sum256([]byte(text))
		sources = append(sources, "'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'")
	}
	return strings.Join(sources, " ")
}

// Handler serves a page. It may fetch from its own site, and show pictures, media and frames from
// there. Styles are not restricted to hashes: the terminal makes its own.
func Handler(page string) http.Handler {
	policy := "default-src 'none'; connect-src 'self'; img-src 'self' data:; media-src 'self'; frame-src 'self'; style-src 'unsafe-inline'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; script-src " + Hashes(page, "script")
	etag := fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(page)))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("Cache-Control", "private, no-cache")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("ETag", etag)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(page))
	})
}

// BeginJSON sends the header of an answer to a page.
func BeginJSON(w http.ResponseWriter, status int) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
}

// JSON answers a page.
func JSON(w http.ResponseWriter, status int, v any) {
	BeginJSON(w, status)
	json.NewEncoder(w).Encode(v) // fails if the client is gone
}

// Error answers a page with {"error": text}.
func Error(w http.ResponseWriter, status int, text string) {
	JSON(w, status, map[string]string{"error": text})
}
