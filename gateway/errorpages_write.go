// This file gives errors a body: one sentence on what happened, in the visitor's language,
// with the log's code and the request's number. Browsers get a page, programs a line of text.

package gateway

import (
	"bytes"
	_ "embed"
	"html/template"
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/text/language"
)

// pageError is what the page says.
type pageError struct {
	Status  int
	Code    string // of the log, "" without one
	Request string // its number in the ledger, "" without one
	Cause   string // in English, for the site's owner; "" without one. Further lines are advice
}

//go:embed errorpages.html
var errorPageSource string

var errorPage = template.Must(template.New("page").Parse(errorPageSource))

// pageLanguages are those of statusSentences, the one for all others first.
var pageLanguages = language.NewMatcher([]language.Tag{language.English, language.Japanese, language.German})

// writeErrorPage answers r with the error. Headers that were meant for another answer are taken
// away.
func writeErrorPage(w http.ResponseWriter, r *http.Request, e pageError) error {
	lang, _ := language.MatchStrings(pageLanguages, r.Header.Get("Accept-Language"))
	base, _ := lang.Base()
	says := statusSentence(e.Status, base.String())
	cause, advice, _ := strings.Cut(e.Cause, "\n")
	switch {
	case cause != "" && advice != "": // the status's sentence would only discourage
		says = strings.ToUpper(cause[:1]) + cause[1:] + "."
	case cause != "":
		says += " Cause: " + cause + "."
	}
	about := strconv.Itoa(e.Status)
	if e.Code != "" {
		about += " · " + e.Code
	}
	if e.Request != "" {
		about += " · " + [...]string{"request ", "リクエスト ", "Anfrage "}[languageColumn(base.String())] + e.Request
	}
	var body bytes.Buffer
	kind := "text/plain; charset=utf-8"
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		kind = "text/html; charset=utf-8"
		err := errorPage.Execute(&body, map[string]any{"Lang": base.String(), "Says": says, "Advice": paragraphs(advice), "About": about})
		if err != nil {
			return err
		}
	} else {
		body.WriteString(says + " (" + about + ")\n")
		if advice != "" {
			body.WriteString(advice + "\n")
		}
	}
	h := w.Header()
	for _, name := range []string{"Content-Encoding", "Content-Range", "Accept-Ranges", "ETag", "Last-Modified", "Cache-Control", "Content-Disposition"} {
		h.Del(name)
	}
	h.Set("Content-Type", kind)
	h.Set("Content-Language", base.String())
	h.Set("Content-Length", strconv.Itoa(body.Len()))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Add("Vary", "Accept, Accept-Language")
	w.WriteHeader(e.Status)
	if r.Method == http.MethodHead {
		return nil
	}
	_, err := w.Write(body.Bytes())
	return err
}

// textSpan is a part of a paragraph.
type textSpan struct {
	Text string
	Code bool // it stood in backquotes
}

func paragraphs(text string) (all [][]textSpan) {
	for line := range strings.Lines(text) {
		var spans []textSpan
		for i, part := range strings.Split(line, "`") {
			spans = append(spans, textSpan{part, i%2 == 1})
		}
		all = append(all, spans)
	}
	return all
}
