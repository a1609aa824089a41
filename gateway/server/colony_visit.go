// This file probes a site as a visitor would, since HEAD or a redirect may not reach the broken
// code. A probe stays on its site, and a large or endless page is no fault.

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"time"
)

const (
	// A visit reads a page for so many bytes, and for so long after its headers.
	visitBytes = 256 << 10
	visitTime  = 2 * time.Second
	// mostRedirects in a row are followed. More count as a loop.
	mostRedirects = 10
)

var (
	errLoop = &fault{"its front page redirects in a loop",
		"Check the address that the application takes for its own, and that it believes X-Forwarded-Proto: honeyant help site-options"}
	errBrokenOff = errors.New("its page breaks off before the end")
)

// roundTripper is a function as an http.RoundTripper.
type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// visit returns the status of the page to which a request leads.
func visit(req *http.Request, send roundTripper) (status int, _ error) {
	ctx, leave := context.WithCancel(req.Context())
	defer leave()
	jar, _ := cookiejar.New(nil) // it never fails; a site may set a cookie, and redirect to itself
	client := http.Client{Transport: send, Jar: jar, CheckRedirect: stayOnSite}
	resp, err := client.Do(req.WithContext(ctx))
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return 0, failed.Err // the address adds nothing
	}
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusInternalServerError {
		return resp.StatusCode, nil
	}
	defer time.AfterFunc(visitTime, leave).Stop()
	_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, visitBytes))
	if err != nil && ctx.Err() == nil {
		return 0, errBrokenOff
	}
	return resp.StatusCode, nil
}

// stayOnSite takes a redirect to another site for the answer.
func stayOnSite(next *http.Request, before []*http.Request) error {
	if leadsBackToTLS(next.URL, before[0].URL) {
		next.URL.Scheme, next.URL.Host = before[0].URL.Scheme, before[0].URL.Host
	}
	switch {
	case originOf(next.URL) != originOf(before[0].URL):
		return http.ErrUseLastResponse
	case len(before) > mostRedirects:
		return errLoop
	}
	return nil
}

// leadsBackToTLS reports whether the gateway sends a visitor from a plain address on to the site.
// A program that ignores X-Forwarded-Proto redirects to such addresses.
func leadsBackToTLS(to, site *url.URL) bool {
	isSitePort := to.Port() == "" || to.Port() == "80" || to.Port() == site.Port()
	return site.Scheme == "https" && to.Scheme == "http" && isSitePort && strings.EqualFold(to.Hostname(), site.Hostname())
}

// originOf leaves out the scheme's usual port.
func originOf(u *url.URL) string {
	usual := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return fmt.Sprint(u.Scheme, "://", strings.TrimSuffix(strings.ToLower(u.Host), usual))
}
