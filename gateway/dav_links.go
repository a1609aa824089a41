// This file serves links to visitors without a login, below a reserved path. The site's login and
// its exposed files give them nothing.

package gateway

import (
	"errors"
	"net/http"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/sharing"
	"github.com/honeyant/honeyant/drive/webdav"
)

const linkPath = links.Prefix

func (m *davModule) serveLink(w http.ResponseWriter, r *http.Request) error {
	_, prefix := asAsked(r)
	door := sharing.Handler{Colony: m.colony(), Dir: m.dir, Users: m.users, Prefix: prefix}
	err := door.Serve(w, r, sharing.Client{Address: clientOf(r), Private: isConfidential(r)})
	failure, ok := errors.AsType[*webdav.Failure](err)
	switch {
	case !ok:
		return err
	case failure.Status == 0:
		return failure.Err
	}
	return caddyhttp.Error(failure.Status, failure.Err)
}
