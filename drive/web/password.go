// A browser sends its stored login for whoever sits at it. So a change of password needs the old
// one to be typed, and wrong ones are counted as at a login.

package web

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/webui"
)

const (
	passwordDeadline = time.Minute // for the colony; it outlasts the election of a leader
	maxPasswordForm  = 4 << 10
)

var passwordCalls = callTable{"POST password": (*call).changePassword}

// changePassword sends its own errors, since the gateway's error pages leave out the reason.
func (c *call) changePassword() error {
	c.Pause() // it waits for the visitor and the colony, not for files
	if c.Colony == nil || !c.Logout {
		webui.Error(c.w, http.StatusForbidden, "only the colony's users, once logged in, change their password here; for a machine's own drive: honeyant gateway password NAME")
		return nil
	}
	form, err := readPasswords(c.w, c.r)
	if err == nil {
		err = c.replacePassword(form.Get("old"), form.Get("password"))
	}
	if err != nil {
		sendPasswordFailure(c.w, err)
		return nil
	}
	return c.done()
}

func (c *call) replacePassword(old, password string) error {
	ctx, cancel := context.WithTimeout(c.r.Context(), passwordDeadline)
	defer cancel()
	// All addresses share one count: only somebody with the user's login gets here.
	right, err := access.VisitorOf(ctx).Users.Check(ctx, netip.Addr{}, c.User, old)
	if err != nil {
		return err
	}
	if !right {
		return accounts.ErrWrongPassword
	}
	return accounts.Store{Registry: c.Colony.Registry}.ChangePassword(ctx, c.User, old, password)
}

// readPasswords returns the form in a request's body. It ignores the address, which is logged.
func readPasswords(w http.ResponseWriter, r *http.Request) (url.Values, error) {
	r.Body = http.MaxBytesReader(w, r.Body, maxPasswordForm)
	if r.ParseForm() != nil { // its error could quote a password
		return nil, honeyant.E("", honeyant.Invalid, "", errors.New("send a short form, as curl --data-urlencode password=... does"))
	}
	return r.PostForm, nil
}

// sendPasswordFailure never sends 401, which would make a browser forget its login.
func sendPasswordFailure(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, accounts.ErrNoInvitation):
		webui.Error(w, http.StatusNotFound, err.Error())
	case errors.Is(err, accounts.ErrWrongPassword):
		webui.Error(w, http.StatusForbidden, err.Error())
	case errors.Is(err, users.ErrGuessing):
		webui.Error(w, http.StatusTooManyRequests, err.Error())
	case honeyant.KindOf(err) == honeyant.Invalid:
		webui.Error(w, http.StatusBadRequest, honeyant.Plain(err))
	default:
		webui.Error(w, http.StatusServiceUnavailable, "the colony does not answer; try again later")
	}
}
