// This file lets an administrator manage users in the dashboard. Administrators see invitation
// links, so none of those opens another administrator's account or a terminal. A new user reaches
// the whole drive only if the page has said so.

package web

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/shell"
)

var userActs = map[string]adminHandler{
	"users":       question((*adminCall).listUsers),
	"user.quotas": question((*adminCall).listQuotas),

	"user.add":      change(newUser.describe, (*adminCall).addUser),
	"user.folders":  change(userFolders.describe, (*adminCall).changeFolders),
	"user.links":    change(userLinks.describe, (*adminCall).allowLinks),
	"user.invite":   change(func(u namedUser) string { return "invite " + u.Name }, (*adminCall).inviteUser),
	"user.withdraw": change(func(u namedUser) string { return "withdraw the invitation of " + u.Name }, (*adminCall).withdrawInvitation),
	"users.limit":   change(func(struct{}) string { return "limit later users to their folders" }, (*adminCall).limitUsers),
}

type namedUser struct {
	Name string `json:"name"`
}

type userLinks struct {
	Name    string `json:"name"`
	Allowed bool   `json:"allowed"`
}

func (u userLinks) describe() string {
	if u.Allowed {
		return "turn links on for " + u.Name
	}
	return "turn links off for " + u.Name
}

func (c *adminCall) allowLinks(u userLinks) (any, error) {
	return nil, c.accounts().AllowLinks(c.ctx, u.Name, u.Allowed)
}

type newUser struct {
	userFolders
	Everything bool `json:"everything"` // the page has said that the user will reach the whole drive
}

func (u newUser) describe() string {
	if u.Everything {
		return "add the user " + u.Name + ", who reaches the whole drive" + u.details()
	}
	return "add the user " + u.Name + u.details()
}

// shownUser has no hash and no key.
type shownUser struct {
	Name     string            `json:"name"`
	Admin    bool              `json:"admin"`
	NoLinks  bool              `json:"no_links,omitempty"`
	Only     []string          `json:"only"` // their drives
	Password bool              `json:"password"`
	Keys     int               `json:"keys"`
	Invited  time.Time         `json:"invited_until,omitzero"`
	Folders  []accounts.Folder `json:"folders"`
}

// publicSite may have visitors without a login.
type publicSite struct {
	Name     string `json:"name"`
	Dir      string `json:"dir"`
	Buckets  bool   `json:"buckets"` // only if it has public ones
	ReadOnly bool   `json:"read_only"`
}

type userOverview struct {
	Users   []shownUser  `json:"users"` // with the groups
	Damaged []string     `json:"damaged,omitempty"`
	Open    bool         `json:"open"`
	Drive   string       `json:"drive"`
	Public  []publicSite `json:"public,omitempty"` // what the first folder closes
}

type madeInvitation struct {
	Link    string    `json:"link"`
	Expires time.Time `json:"expires"`
}

func (c *adminCall) accounts() accounts.Store { return accounts.Store{Registry: c.colony.Registry} }

// servedSites leaves out damaged definitions, which no gateway serves.
func (c *adminCall) servedSites() ([]spec.Site, error) {
	sites, err := registry.ListJSON[spec.Site](c.ctx, c.colony.Registry, registry.Sites)
	if errors.Is(err, honeyant.Corrupt) {
		return sites, nil
	}
	return sites, err
}

func (c *adminCall) listUsers() (any, error) {
	all, err := c.accounts().List(c.ctx)
	if err != nil {
		return nil, err
	}
	shown := userOverview{Users: []shownUser{}, Damaged: all.Damaged, Open: all.Open(), Drive: c.colony.Dir}
	for _, a := range all.Accounts {
		u := shownUser{Name: a.Name, Admin: a.Admin, NoLinks: a.NoLinks, Only: append([]string{}, a.Drives()...), Password: a.Hash != "", Keys: len(a.Keys), Folders: append([]accounts.Folder{}, a.Folders...)}
		if a.Invitation.Open() {
			u.Invited = a.Invitation.Expires
		}
		if !a.Removed {
			shown.Users = append(shown.Users, u)
		}
	}
	if !all.Limited {
		shown.Public, err = c.publicSites()
	}
	return shown, err
}

func (c *adminCall) publicSites() (public []publicSite, _ error) {
	sites, err := c.servedSites()
	for _, s := range sites {
		if s.Anonymous != "" {
			public = append(public, publicSite{Name: s.Name, Dir: s.Dav, ReadOnly: s.Anonymous == "read"})
		}
		if s.S3 != "" {
			public = append(public, publicSite{Name: s.Name, Dir: s.S3, Buckets: true})
		}
	}
	return public, err
}

func (c *adminCall) addUser(u newUser) (any, error) {
	if err := cmp.Or(accounts.ValidUser(u.Name), checkPlainWord(u.Name)); err != nil {
		return nil, err
	}
	all, err := c.accounts().List(c.ctx)
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(all.Accounts, func(a accounts.Account) bool { return a.Name == u.Name && !a.Removed }):
		return nil, refuse(http.StatusConflict, "the name "+u.Name+" is that of a user already; choose another name")
	case all.Open() != u.Everything:
		return nil, refuse(http.StatusConflict, "the colony's folders have changed; close this form and open it again")
	}
	if err := c.checkNoTerminal(u.Name); err != nil {
		return nil, err
	}
	if err := c.checkNewUser(all, u); err != nil {
		return nil, err
	}
	if err := c.prepareFolders(all, u.userFolders); err != nil {
		return nil, err
	}
	return c.invitation(c.accounts().AddInvited(c.ctx, u.Name, c.colony.Dir, u.Give))
}

// checkNewUser gives up at the act's deadline, since a mount can wait for much longer.
func (c *adminCall) checkNewUser(all accounts.All, u newUser) error {
	if err := cmp.Or(all.CheckCase(u.Name), c.checkFolders(all, u.userFolders)); err != nil { // before any path is looked at
		return err
	}
	looked := make(chan error, 1)
	go func() { looked <- all.CheckUnused(u.Name, shell.Word(u.Name), c.colony.Mount, u.Give...) }()
	select {
	case err := <-looked:
		if err != nil {
			return refuse(http.StatusBadRequest, honeyant.Plain(err))
		}
		return nil
	case <-c.ctx.Done():
		return fmt.Errorf("the colony's files do not answer, so %s was not added: %w", u.Name, c.ctx.Err())
	}
}

// checkPlainWord keeps an administrator from writing the commands that root is told to run: many
// messages print a user's name inside one.
func checkPlainWord(name string) error {
	if shell.Word(name) != name || strings.ContainsAny(name, "{}") || strings.HasPrefix(name, "-") {
		return refuse(http.StatusBadRequest, fmt.Sprintf("a shell would read more than a name in %q; use letters, digits, dots and @", name))
	}
	return nil
}

func (c *adminCall) inviteUser(u namedUser) (any, error) {
	a, err := c.accounts().Get(c.ctx, u.Name)
	if err != nil {
		return nil, err
	}
	if a.Admin {
		return nil, refuse(http.StatusForbidden, "only the command line invites an administrator: honeyant user invite "+shell.Word(u.Name))
	}
	if err := c.checkNoTerminal(u.Name); err != nil {
		return nil, err
	}
	return c.invitation(c.accounts().RenewInvitation(c.ctx, u.Name))
}

func (c *adminCall) checkNoTerminal(name string) error {
	sites, err := c.servedSites()
	for _, s := range sites {
		if s.Terminal != "" && slices.Contains(s.Admins, name) {
			return refuse(http.StatusForbidden, fmt.Sprintf("the name %s opens the terminal of %s, so only the command line adds or invites them; see: honeyant user --help", name, s.Name))
		}
	}
	return err
}

func (c *adminCall) invitation(token string, expires time.Time, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	return madeInvitation{Link: c.address + accounts.InvitationPath + token, Expires: expires}, nil
}

func (c *adminCall) withdrawInvitation(u namedUser) (any, error) {
	return nil, c.accounts().WithdrawInvitation(c.ctx, u.Name)
}

func (c *adminCall) limitUsers(struct{}) (any, error) { return nil, c.accounts().Limit(c.ctx) }
