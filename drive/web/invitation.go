// Anybody may ask for an invitation's address, and chat programs fetch it for a preview. So only a
// POST changes anything, the page itself names nobody, and guesses take turns at the colony.

package web

import (
	"context"
	_ "embed"
	"net/http"
	"strings"
	"sync"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/webui"
)

var (
	//go:embed invitation.html
	invitationHTML string
	//go:embed invitation.js
	invitationJS string
)

var invitationPage = sync.OnceValue(func() http.Handler {
	style := joinFiles("page.css", "features/password.css")
	script := joinFiles("words.js", "features/login.js") + invitationJS
	return webui.Handler(strings.NewReplacer("/*style*/", style, "/*script*/", script).Replace(invitationHTML))
})

// invitationTurns bounds the reads that strangers can have under way at the leader.
var invitationTurns = make(chan struct{}, 4)

// ServeInvitation answers a request for an invitation's address. It returns the name of the user
// whose password it has set, or "".
func ServeInvitation(w http.ResponseWriter, r *http.Request, colony *access.Colony, token string) (accepted string) {
	w.Header().Set("X-Robots-Tag", "noindex")
	switch {
	case r.Method == http.MethodPost:
		return answerInvitation(w, r, colony, token)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD, POST")
		webui.Error(w, http.StatusMethodNotAllowed, "open an invitation in a browser")
	case IsCall(r):
		answerInvitation(w, r, colony, token)
	default:
		invitationPage().ServeHTTP(withoutReferrer{w}, r)
	}
	return ""
}

// answerInvitation sends the invited name, which it also returns. A POST sets the password first.
func answerInvitation(w http.ResponseWriter, r *http.Request, colony *access.Colony, token string) (name string) {
	form, err := readPasswords(w, r) // before the turn, which a slow sender must not hold
	if err == nil {
		name, err = useInvitation(r, accounts.Store{Registry: colony.Registry}, token, form.Get("password"))
	}
	if err != nil {
		sendPasswordFailure(w, err)
		return ""
	}
	webui.JSON(w, http.StatusOK, map[string]string{"name": name})
	return name
}

func useInvitation(r *http.Request, store accounts.Store, token, password string) (name string, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), passwordDeadline)
	defer cancel()
	select {
	case invitationTurns <- struct{}{}:
		defer func() { <-invitationTurns }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if r.Method != http.MethodPost {
		return store.Invited(ctx, token)
	}
	return store.AcceptInvitation(ctx, token, password)
}

// withoutReferrer keeps a page's address out of its requests, also of those to its own site.
type withoutReferrer struct{ http.ResponseWriter }

func (w withoutReferrer) WriteHeader(status int) {
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.ResponseWriter.WriteHeader(status)
}
