// This file decides whether a page that refuses a probe is broken. It is only if a person has named
// the page, or if the previous release answered it. A request for a login, or to slow down, is
// never a fault.

package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

const frontPage = "/"

func isRefusal(status int) bool {
	return status >= http.StatusBadRequest && status != http.StatusUnauthorized
}

// visitPages asks for the front page and for the paths that the gate names. It returns the first
// fault, and whether the front page refuses visitors without one.
func (t target) visitPages(ctx context.Context, agent string, ready bool) (refusesFront bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, probeDeadline)
	defer cancel()
	if t.add.Gate != "" && len(t.add.Login) > 0 { // only a request from inside passes a login for all pages
		ctx, ready = access.AsInsideProbe(ctx), false
	}
	status, err := t.visitPage(ctx, frontPage, agent, ready)
	if err != nil {
		return false, err
	}
	for _, path := range t.note.Checks {
		if path == frontPage {
			continue
		}
		if _, err := t.visitPage(ctx, path, agent, ready); err != nil {
			return false, err
		}
	}
	return isRefusal(status), nil
}

func (t target) visitPage(ctx context.Context, path, agent string, ready bool) (status int, _ error) {
	req, err := t.request(ctx, http.MethodGet, path, agent)
	if err != nil {
		return 0, err
	}
	status, err = visit(req, t.sender(ready))
	return status, t.judge(path, status, err)
}

// judge returns the fault of a visit, or nil.
func (t target) judge(path string, status int, err error) error {
	page := ""
	if path != frontPage {
		page = "its page " + path
	}
	answers := fmt.Sprintf("%s answers %d %s", cmp.Or(page, "it"), status, http.StatusText(status))
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return errNoAnswer
	case errors.Is(err, errBrokenOff):
		return &fault{cmp.Or(page, "its page") + " breaks off before the end", t.advice(http.StatusInternalServerError)}
	case errors.Is(err, errLoop) && page != "":
		return &fault{page + " redirects in a loop", errLoop.do}
	case err != nil:
		return err
	case status >= http.StatusInternalServerError:
		return &fault{answers, t.advice(status)}
	case !isRefusal(status), status == http.StatusTooManyRequests:
		return nil
	case slices.Contains(t.note.Checks, path):
		return &fault{answers, t.refusalAdvice(status) + " If that page is meant to be gone, deploy with other paths for --check, or with --check ''."}
	case spec.FindSite(t.note.Fronts, t.report.Name) >= 0:
		return &fault{answers + ", where the release before gave a page", t.refusalAdvice(status) + " If that answer is meant, deploy once with --trial 0."}
	}
	return nil
}

func (t target) refusalAdvice(status int) string {
	switch {
	case t.add.Root != "":
		return "See whether the release has that page, and whether --public names its directory."
	case status == http.StatusNotFound:
		return "Read its log: honeyant app logs " + filepath.Base(t.add.Gate) + "."
	}
	return "See whether the application's settings allow the host name " + t.host + "."
}
