package gateway

// This file receives a request's body before PHP is called, so that no worker waits for a slow
// upload. PHP is called earlier only if the body outgrows its spool.

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
)

// phpReadAhead is how much of a request's body waits for PHP in memory.
const phpReadAhead = 256 << 10

// withLength returns a copy of r whose body is read ahead, and works until r's context ends.
func withLength(r *http.Request) (*http.Request, error) {
	out := r.WithContext(r.Context())
	if r.Body == nil || r.Body == http.NoBody {
		out.ContentLength = 0
		return out, nil
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, phpReadAhead))
	if err != nil {
		return nil, caddyhttp.Error(http.StatusBadRequest, err)
	}
	if len(start) < phpReadAhead {
		out.ContentLength = int64(len(start))
		out.Body = io.NopCloser(bytes.NewReader(start))
		return out, nil
	}
	s := &spool{most: spoolEach, mostOfAll: spoolAll}
	if r.ContentLength < 0 { // it has no other way
		s.most = spoolAll
	}
	rest, err := s.fill(r.Body)
	out.Body = io.NopCloser(io.MultiReader(bytes.NewReader(start), s.reader(), rest))
	if err == io.EOF {
		out.ContentLength = phpReadAhead + s.size
	} else {
		out.Body = arriving{out.Body}
	}
	context.AfterFunc(r.Context(), s.empty)
	switch {
	case err != nil && err != io.EOF:
		return nil, caddyhttp.Error(http.StatusBadRequest, err)
	case out.ContentLength < 0:
		return nil, caddyhttp.Error(http.StatusLengthRequired, errors.New("PHP needs a Content-Length for a body that the gateway has no room for"))
	}
	return out, nil
}

// arriving is a body of which the visitor has yet to send a part.
type arriving struct{ io.ReadCloser }

// keepReading lets such a body go on while the answer is sent. With HTTP/1, Go would discard its
// rest, and PHP would take what it has got for all.
func keepReading(w http.ResponseWriter, r *http.Request) error {
	if _, partial := r.Body.(arriving); !partial || r.ProtoMajor > 1 {
		return nil
	}
	w.Header().Set("Connection", "close") // the script may end before the body does
	return http.NewResponseController(w).EnableFullDuplex()
}

// fill returns what is left of the body, and io.EOF if the spool has taken all.
func (s *spool) fill(body io.Reader) (rest io.Reader, _ error) {
	piece := make([]byte, spoolPiece)
	for {
		n, err := body.Read(piece)
		if err != nil {
			body = http.NoBody
		}
		switch fits := n == 0 || s.add(piece[:n]); {
		case err != nil && (fits || err != io.EOF):
			return body, err
		case !fits:
			return io.MultiReader(bytes.NewReader(piece[:n]), body), nil
		}
	}
}
