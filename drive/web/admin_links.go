// This file lets an administrator list and revoke all users' links. The list has no tokens, so it
// opens none of them.

package web

import (
	"cmp"
	"net/http"
	"time"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/internal/parse"
)

var linkActs = map[string]adminHandler{
	"links":       question(allLinks),
	"link.revoke": change(linkName.describeRevocation, revokeAnyLink),
}

// linkName is what the page and the logs call a link.
type linkName struct {
	ID   string `json:"id"`
	User string `json:"user"`
	Path string `json:"path"`
}

func nameOfLink(l links.Link) linkName { return linkName{l.ID(), l.User, parse.EscapePath(l.Path)} }

func (n linkName) describeRevocation() string {
	return "revoke " + cmp.Or(n.User, "the operator") + "'s link to " + parse.UnescapePath(n.Path)
}

func allLinks(c *adminCall) (any, error) {
	type row struct {
		linkName
		Site     string     `json:"site"`
		Kind     links.Kind `json:"kind"`
		Expires  time.Time  `json:"expires"`
		Password bool       `json:"password"`
		Ended    string     `json:"ended,omitempty"` // why
	}
	store := links.Store{Registry: c.colony.Registry}
	all, err := store.List(c.ctx)
	if err != nil {
		return nil, err
	}
	states, err := linkStates(c.ctx, store, c.colony.Mount, all)
	if err != nil {
		return nil, err
	}
	rows := make([]row, len(all))
	for i, l := range all {
		rows[i] = row{linkName: nameOfLink(l), Site: l.Site, Kind: l.Kind, Expires: l.Expires, Password: l.Hash != ""}
		if states[i] != links.Working && states[i] != links.Unknown {
			rows[i].Ended = states[i].Text()
		}
	}
	return rows, nil
}

func revokeAnyLink(c *adminCall, name linkName) (any, error) {
	store := links.Store{Registry: c.colony.Registry}
	l, err := store.Get(c.ctx, name.ID)
	if err != nil {
		return nil, err
	}
	if nameOfLink(l) != name { // the logs would name another one
		return nil, refuse(http.StatusConflict, "that is another link; reload the page")
	}
	return nil, store.Remove(c.ctx, name.ID)
}
