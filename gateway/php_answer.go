package gateway

// This file syncs a script's writes before its answer leaves, because PHP never calls fsync and a
// visitor may take any byte for a confirmation. Each byte waits for a sync that began after the
// script had written it.

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/gateway/upstream"
	"github.com/honeyant/honeyant/internal/inflight"
)

// relay sends a script's response. It calls sync before the header, and again before the body can
// look complete, since the script may still have been writing.
func relay(w http.ResponseWriter, resp *http.Response, sync func() error) error {
	if script, ok := resp.Body.(*ahead); ok {
		all := sync
		sync = func() error {
			script.beginSync()
			return all()
		}
	}
	status := resp.StatusCode
	length := resp.ContentLength
	if resp.Request.Method == http.MethodHead || status == http.StatusNoContent || status == http.StatusNotModified {
		length = 0
	}
	finish := func() error {
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			return err
		}
		return sync()
	}
	first := sync
	if length == 0 {
		first = finish
	}
	if err := first(); err != nil {
		return caddyhttp.Error(cmp.Or(statusOfOrigin(err), http.StatusServiceUnavailable), err)
	}
	maps.Copy(w.Header(), resp.Header)
	w.WriteHeader(status)
	if length != 0 && sendBody(w, resp.Body, length, sync, finish) != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

func statusOfOrigin(err error) int {
	if e, ok := errors.AsType[*upstream.Error](err); ok {
		return e.HTTPStatus()
	}
	return 0
}

// sendBody copies left bytes, or all if that is negative. It calls finish before the last piece.
func sendBody(w http.ResponseWriter, body io.Reader, left int64, sync, finish func() error) error {
	streams := inflight.IsStream(w.Header().Get("Content-Type")) || w.Header().Get("X-Accel-Buffering") == "no"
	script, _ := body.(*ahead)
	piece := make([]byte, spoolPiece)
	for ended := false; !ended; {
		n, err := body.Read(piece)
		if left >= 0 {
			n = int(min(int64(n), left))
			left -= int64(n)
		}
		ended = err == io.EOF || left == 0
		switch {
		case err == io.EOF && left > 0:
			err = io.ErrUnexpectedEOF
		case ended && (err == nil || err == io.EOF):
			err = finish()
		}
		if err == nil && script != nil && script.needsSync() {
			err = sync()
		}
		if err == nil {
			_, err = w.Write(piece[:n])
		}
		if err == nil && !ended && (streams || script != nil && script.pauses()) {
			err = http.NewResponseController(w).Flush()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
