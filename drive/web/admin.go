// This file serves an administrator's actions. One runs only if the dashboard's own page sent it,
// the colony confirms that the caller is an administrator, and the leader has logged it.

package web

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/internal/webui"
)

const (
	adminPath   = DashboardPath + "/admin/"
	actDeadline = 30 * time.Second
	logDeadline = 10 * time.Second // for the leader to log an outcome
	maxActBytes = 64 << 10
)

// Administrator is somebody whom the gateway's copy of the colony's users marks as one.
type Administrator struct {
	Name     string
	Hash     string // of the password that he has logged in with
	From     string // the browser's address
	Address  string // the drive's, without a final slash
	Terminal bool
	Colony   *access.Colony
	Log      *slog.Logger
}

// adminCall is one request of an administrator.
type adminCall struct {
	ctx     context.Context
	colony  *access.Colony
	caller  accounts.Account
	address string

	by Administrator
	r  *http.Request
}

// adminHandler is made by question or change.
type adminHandler struct {
	method string
	serve  func(*adminCall) (any, error)
}

// question answers GET, and changes nothing.
func question(answer func(*adminCall) (any, error)) adminHandler {
	return adminHandler{http.MethodGet, answer}
}

// change answers POST. describe gives the text for the logs, such as "add the user anna".
func change[P any](describe func(P) string, do func(*adminCall, P) (any, error)) adminHandler {
	return adminHandler{http.MethodPost, func(c *adminCall) (any, error) {
		var params P
		body := json.NewDecoder(http.MaxBytesReader(nil, c.r.Body, maxActBytes))
		body.DisallowUnknownFields()
		if body.Decode(&params) != nil {
			return nil, refuse(http.StatusBadRequest, "the gateway cannot read this request; reload the page")
		}
		text := describe(params)
		if err := c.log(text, webui.Asked); err != nil {
			return nil, refuse(http.StatusServiceUnavailable, "nothing was done, because the colony cannot log it: "+honeyant.Plain(err))
		}
		result, err := do(c, params)
		state := webui.Done
		if err != nil && adminStatus(err) < http.StatusInternalServerError {
			state = webui.Refused
		} else if err != nil {
			state = webui.Failed
		}
		if err := c.log(text, state); err != nil {
			c.by.Log.Warn("the leader has not logged the outcome of an act", "act", text, "error", err.Error())
		}
		return result, err
	}}
}

// log writes a line here and at the leader.
func (c *adminCall) log(text, state string) error {
	c.by.Log.Info("audit", "user", c.by.Name, "from", c.by.From, "site", c.address, "act", text, "state", state)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), logDeadline)
	defer cancel()
	act := webui.Act{User: c.by.Name, From: c.by.From, Site: c.address, Text: text, State: state}
	return webui.AuditActMethod.Call(ctx, c.colony.Registry.Call, act, nil)
}

// ServeAdministrator is Serve with acts.
func (d *Dashboard) ServeAdministrator(w http.ResponseWriter, r *http.Request, by Administrator) {
	name, isAct := strings.CutPrefix(r.URL.Path, adminPath)
	if !isAct {
		d.serve(w, r, true, by.Terminal)
		return
	}
	result, err := serveAct(r, name, by)
	switch {
	case err != nil:
		webui.Error(w, adminStatus(err), adminText(err))
	case result == nil:
		webui.JSON(w, http.StatusOK, struct{}{})
	default:
		webui.JSON(w, http.StatusOK, result)
	}
}

func serveAct(r *http.Request, name string, by Administrator) (any, error) {
	var handler adminHandler
	for _, acts := range []map[string]adminHandler{colonyActs, linkActs, userActs} {
		if found, ok := acts[name]; ok {
			handler = found
		}
	}
	if handler.method != r.Method {
		return nil, refuse(http.StatusNotFound, "the dashboard has no such act")
	}
	if !fromDashboard(r) {
		by.Log.Warn("another site's request to the dashboard was refused", "user", by.Name, "from", by.From, "act", name)
		return nil, refuse(http.StatusForbidden, "only the dashboard's own page may ask for this")
	}
	// A browser that hangs up must not stop an act halfway.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), actDeadline)
	defer cancel()
	caller, err := accounts.Store{Registry: by.Colony.Registry}.Get(ctx, by.Name)
	if err != nil && !errors.Is(err, honeyant.NotExist) {
		return nil, err
	}
	if err != nil || !caller.Admin || caller.Hash != by.Hash {
		return nil, refuse(http.StatusForbidden, "this login is no longer that of an administrator; reload the page")
	}
	return handler.serve(&adminCall{ctx: ctx, colony: by.Colony, caller: caller, address: by.Address, by: by, r: r})
}

// fromDashboard refuses other sites, also those of the same domain, and uploaded pages, whose
// origin is "null". A form cannot set a header, and a script cannot set those of the browser.
func fromDashboard(r *http.Request) bool {
	if r.Method == http.MethodPost && r.Header.Get("X-Drive") == "" {
		return false
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site == "same-origin"
	}
	origin, err := url.Parse(r.Header.Get("Origin"))
	return r.Header.Get("Origin") == "" || err == nil && origin.Host == r.Host
}

func adminStatus(err error) int {
	if f, ok := errors.AsType[*webdav.Failure](err); ok {
		return f.Status
	}
	for kind, status := range map[honeyant.Kind]int{
		honeyant.Invalid: http.StatusBadRequest, honeyant.NotDir: http.StatusBadRequest, honeyant.NotExist: http.StatusNotFound,
		honeyant.Exist: http.StatusConflict, honeyant.Conflict: http.StatusConflict, honeyant.Permission: http.StatusForbidden,
	} {
		if errors.Is(err, kind) {
			return status
		}
	}
	return http.StatusServiceUnavailable
}

func adminText(err error) string {
	if f, ok := errors.AsType[*webdav.Failure](err); ok {
		err = f.Err
	}
	return honeyant.Plain(err)
}
