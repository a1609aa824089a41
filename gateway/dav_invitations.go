// Whoever opens an invitation has no login yet. The token stands for one, so it is accepted only
// where a password would be.

package gateway

import (
	"errors"
	"net/http"
	"strings"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/web"
)

const invitationPath = accounts.InvitationPath

func (m *davModule) serveInvitation(w http.ResponseWriter, r *http.Request) error {
	colony := m.colony()
	switch {
	case colony == nil:
		return caddyhttp.Error(http.StatusNotFound, errors.New("only the colony's drives have invitations; see: honeyant help users"))
	case !isConfidential(r):
		return caddyhttp.Error(http.StatusForbidden, access.NeedsHTTPS{Host: r.Host})
	}
	accepted := web.ServeInvitation(w, r, colony, strings.TrimPrefix(r.URL.Path, invitationPath))
	if accepted != "" {
		m.log.Info("a user has set a password by an invitation", "user", accepted, "client", clientOf(r).String())
	}
	return nil
}
