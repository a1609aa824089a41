package gateway

// This file moves PHP's sessions into the colony, unless they are already in a shared store such as
// Redis. It asks FPM before each request and caches no answer, since a worker keeps a setting for
// its later requests.

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"

	"github.com/honeyant/honeyant/gateway/php"
	"github.com/honeyant/honeyant/gateway/upstream"
)

// sessionSettings returns the lines of php.ini that lead a site's sessions into the colony.
func (m *phpModule) sessionSettings(ctx context.Context, top *os.File, fpm string) ([]string, error) {
	place, err := m.sessions.Open(top, fpm)
	if err != nil {
		return nil, fmt.Errorf("the directory for PHP's sessions: %w", err)
	}
	var told http.Header
	if place.Question != "" {
		told, err = m.ask(ctx, fpm, place.Question)
	}
	if err != nil {
		return nil, err
	}
	if !php.IsSessionAnswer(told) {
		m.unasked.Do(func() {
			m.log.Warn("PHP does not tell where it keeps sessions, so the gateway chooses; see: honeyant help php#sessions", "site", m.Root, "asked", place.Question)
		})
	}
	return place.Settings(told), nil
}

// ask runs a script of the gateway's own, and returns the header of its answer.
func (m *phpModule) ask(ctx context.Context, fpm, script string) (http.Header, error) {
	call := &php.Request{Dial: m.dialer(fpm), Params: map[string]string{"REQUEST_METHOD": http.MethodHead, "SCRIPT_FILENAME": script}}
	r := &http.Request{Method: http.MethodHead, URL: &url.URL{Host: fpm}, Header: http.Header{}}
	transport := upstream.Transport{Log: m.log, Base: call}
	resp, err := transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body) // frees the worker
	return resp.Header, err
}
