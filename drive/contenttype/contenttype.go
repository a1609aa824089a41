// Package contenttype says which Content-Type a response should have that came without one.
//
// The order is: the extension of the file name, then the first bytes, then
// application/octet-stream. Where a name says text, the bytes must agree: binaries are never
// text, and a character set is only said if the bytes are of it. Bytes never make a type that a
// browser runs (HTML, SVG, XML, JavaScript): such text is shown as plain text. What the origin
// says is never changed.
//
// The table of extensions is the project's own, so that every machine answers alike. Standard
// library only.
package contenttype

import (
	"bytes"
	"compress/gzip"
	"io"
	"mime"
	"net/http"
	"path"
	"strings"
	"sync"
	"unicode/utf8"
)

// Source says where a type came from, as ct_source in the log.
type Source string

// The sources.
const (
	FromOrigin  Source = "origin"  // the origin gave one
	FromExt     Source = "ext"     // the extension of the name
	FromSniff   Source = "sniff"   // the first bytes
	FromDefault Source = "default" // neither helped
	FromNothing Source = "none"    // the response has no body
)

// Default is the type of what is not known: browsers save it.
const Default = "application/octet-stream"

// SniffBytes is how many of the first bytes are looked at.
const SniffBytes = 512

// ByName returns the type for the extension of a path, or of the file name in a
// Content-Disposition if that has one; ok is false if it is not known.
func ByName(urlPath, disposition string) (contentType string, ok bool) {
	if disposition != "" {
		if _, params, err := mime.ParseMediaType(disposition); err == nil {
			if t, ok := byExtension(params["filename"]); ok {
				return t, true
			}
		}
	}
	return byExtension(urlPath)
}

func byExtension(name string) (string, bool) {
	t, ok := byExt()[strings.ToLower(strings.TrimPrefix(path.Ext(path.Base(name)), "."))]
	return t, ok
}

// byExt is the table of extensions for looking up: lists of directories ask for each file.
var byExt = sync.OnceValue(func() map[string]string {
	types := map[string]string{}
	for _, row := range extensions() {
		for ext := range strings.FieldsSeq(row.ext) {
			types[ext] = row.contentType
		}
	}
	return types
})

// IsText tells the types of which Check wants to see the first bytes.
func IsText(contentType string) bool {
	return strings.HasPrefix(contentType, "text/") || contentType == "application/json" || contentType == "application/xml"
}

// Check compares a type for text, as a name says it, with the first bytes of the body: a binary
// gets the type that its bytes show, and text in another character set than UTF-8 is left to the
// browser, which looks into the page.
func Check(contentType string, first []byte, encoding string) (string, Source) {
	first, ok := plain(first, encoding)
	if !ok || len(first) == 0 || !IsText(contentType) {
		return contentType, FromExt
	}
	first = first[:min(len(first), SniffBytes)]
	if t := detect(first); !strings.HasPrefix(t, "text/") {
		if t == Default {
			return t, FromDefault
		}
		return t, FromSniff
	} else if _, set, ok := strings.Cut(t, "charset=utf-16"); ok { // by its mark
		media, _, _ := strings.Cut(contentType, ";")
		return media + "; charset=utf-16" + set, FromExt
	}
	if media, _, ok := strings.Cut(contentType, "; charset=utf-8"); ok && !isUTF8(first) {
		return media, FromExt
	}
	return contentType, FromExt
}

// isUTF8 reports whether the first bytes of a text are of UTF-8, the last letter perhaps cut off. A
// page that names another set is not, though these bytes alone would be.
func isUTF8(first []byte) bool {
	whole := first
	for cut := 1; cut < utf8.UTFMax && cut <= len(first); cut++ {
		if tail := first[len(first)-cut:]; utf8.RuneStart(tail[0]) {
			if !utf8.FullRune(tail) {
				whole = first[:len(first)-cut]
			}
			break
		}
	}
	_, said, ok := bytes.Cut(bytes.ToLower(first), []byte("charset="))
	return utf8.Valid(whole) && (!ok || bytes.HasPrefix(bytes.TrimLeft(said, `"' `), []byte("utf-8")))
}

// detect is http.DetectContentType with what video recorders make, whose files share their
// extension with TypeScript.
func detect(first []byte) string {
	const packet, sync = 188, 'G'
	if len(first) > packet && first[0] == sync && first[packet] == sync {
		return "video/mp2t"
	}
	return http.DetectContentType(first)
}

// plain returns the beginning of a body without its encoding; ok is false if that is not looked
// into.
func plain(first []byte, encoding string) (_ []byte, ok bool) {
	switch strings.ToLower(strings.TrimSpace(encoding)) {
	case "", "identity":
		return first, true
	case "gzip", "x-gzip":
		first = unzip(first)
		return first, len(first) > 0
	}
	return nil, false
}

// BySniff returns the type that the first bytes of a body show; ok is false if they show none.
// encoding is the Content-Encoding; of the compressed ones only gzip is looked into.
func BySniff(first []byte, encoding string) (contentType string, ok bool) {
	first, ok = plain(first, encoding)
	if !ok || len(first) == 0 {
		return "", false
	}
	first = first[:min(len(first), SniffBytes)]
	t := detect(first)
	media, _, err := mime.ParseMediaType(t)
	switch {
	case err != nil || media == Default:
		return "", false
	case strings.HasPrefix(media, "text/"):
		// Also HTML and XML (and so SVG): text that somebody else wrote is shown, never run.
		if strings.HasPrefix(t, "text/plain; charset=utf-16") {
			return t, true
		}
		if !isUTF8(first) {
			return "text/plain", true
		}
		return "text/plain; charset=utf-8", true
	}
	return t, true
}

// unzip returns what the beginning of a gzip stream holds, up to SniffBytes.
func unzip(first []byte) []byte {
	z, err := gzip.NewReader(bytes.NewReader(first))
	if err != nil {
		return nil
	}
	out := make([]byte, SniffBytes)
	n, _ := io.ReadFull(z, out) // the stream is cut off; what came is enough
	return out[:n]
}
