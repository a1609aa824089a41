// This file lets users make, list and change links in the page. Each user sees and changes only
// their own.

package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/collecting"
)

var shareCalls = callTable{
	"POST share":   withLinks((*shareCall).add),
	"POST links":   withLinks((*shareCall).mine),
	"POST extend":  withLinks((*shareCall).extend),
	"POST sharing": withLinks((*shareCall).allowed),
	"POST unshare": withLinks((*shareCall).revoke),
}

const (
	shareDeadline = 30 * time.Second // for the colony's answers to one call
	maxShareBody  = 4 << 10
)

// shareCall is a call of a colony's user.
type shareCall struct {
	*call
	ctx   context.Context
	store links.Store
}

// shareStatuses are those of the colony's refusals.
var shareStatuses = map[honeyant.Kind]int{
	honeyant.Invalid:     http.StatusBadRequest,
	honeyant.Permission:  http.StatusForbidden,
	honeyant.NotExist:    http.StatusNotFound,
	honeyant.Unsupported: http.StatusBadRequest,
	honeyant.Quota:       http.StatusConflict,
}

func withLinks(handle func(*shareCall) error) func(*call) error {
	return func(c *call) error {
		switch {
		case c.Colony == nil:
			return refuse(http.StatusNotFound, "links need a site of the colony; see: honeyant help sites")
		case c.User == "":
			return refuse(http.StatusForbidden, "links need a login")
		}
		ctx, cancel := context.WithTimeout(c.r.Context(), shareDeadline)
		defer cancel()
		return handle(&shareCall{c, ctx, links.Store{Registry: c.Colony.Registry}})
	}
}

// shareFailure gives a status to an error of the store.
func shareFailure(err error) error {
	return refuse(cmp.Or(shareStatuses[honeyant.KindOf(err)], http.StatusServiceUnavailable), honeyant.Plain(err))
}

// shareOptions are what the page asks for. Zero stands for a default.
type shareOptions struct {
	Days     uint16 `json:"days"`
	Password string `json:"password"`
	Collect  bool   `json:"collect"`
	Size     int64  `json:"size"`
	Files    int    `json:"files"`
	ByName   bool   `json:"by_name"`
}

// ownLink is a link as its maker sees it.
type ownLink struct {
	ID       string      `json:"id"`
	URL      string      `json:"url"`
	Path     string      `json:"path"` // in its drive
	Kind     links.Kind  `json:"kind"`
	Expires  int64       `json:"expires"` // in milliseconds
	Password bool        `json:"password"`
	State    links.State `json:"state"`
	Latest   int64       `json:"latest"`  // that Expires can become
	Follows  bool        `json:"follows"` // its folder
	ByName   bool        `json:"by_name"`

	Size  int64            `json:"size,omitempty"`
	Files int              `json:"files,omitempty"`
	Room  *collecting.Room `json:"room,omitempty"` // what is left of these, if that is known
}

func newOwnLink(l links.Link, state links.State) ownLink {
	if l.MovedFrom != "" && state != links.Working && state != links.Replaced {
		l.Path = l.MovedFrom // it may lie where its maker may not look
	}
	name, inside := strings.CutPrefix(l.Path+"/", strings.TrimSuffix(l.Drive, "/")+"/")
	if !inside { // a symlink leads to the drive
		name = path.Base(l.Path)
	}
	return ownLink{
		ID: l.ID(), URL: l.URL(), Path: strings.TrimSuffix(name, "/"), Kind: l.Kind, Expires: l.Expires.UnixMilli(),
		Password: l.Hash != "", State: state, Size: l.Size, Files: l.Files,
		Latest: l.Latest().UnixMilli(), Follows: l.Dir != 0, ByName: l.ByName,
	}
}

func (c *shareCall) options() (o shareOptions, err error) {
	c.Pause()
	defer c.Resume()
	d := json.NewDecoder(io.LimitReader(c.r.Body, maxShareBody))
	d.DisallowUnknownFields() // a misspelt password must not make an open link
	if err := d.Decode(&o); err != nil && !errors.Is(err, io.EOF) {
		return o, refuse(http.StatusBadRequest, "a link's options are JSON with days, password, by_name, collect, size and files")
	}
	return o, nil
}

// site returns the drive's address as its user has reached it.
func (c *shareCall) site() string {
	if c.r.TLS == nil && c.r.Header.Get("X-Forwarded-Proto") != "https" {
		return "http://" + c.r.Host + c.Prefix
	}
	return "https://" + c.r.Host + c.Prefix
}

func (c *shareCall) add() error {
	o, err := c.options()
	if err != nil {
		return err
	}
	f, err := c.root.OpenFile(c.name, syscall.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	l, err := c.store.Add(c.ctx, links.Request{
		Site: c.site(), Drive: c.Colony.Dir, Mount: c.Colony.Mount, File: f, User: c.User, ByName: o.ByName,
		For: time.Duration(o.Days) * 24 * time.Hour, Password: o.Password, Collect: o.Collect, Size: o.Size, Files: o.Files,
		Publisher: c.publisher,
	})
	if err != nil {
		return shareFailure(err)
	}
	return c.reply(newOwnLink(l, links.Working))
}

func (c *shareCall) publisher(folder string) (string, error) {
	return spec.Publisher(c.ctx, c.Colony.Registry, c.Colony.Mount, folder)
}

// mine lists the user's links on all of the colony's drives.
func (c *shareCall) mine() error {
	user, err := accounts.Store(c.store).Get(c.ctx, c.User)
	if err != nil {
		return shareFailure(err)
	}
	all, err := c.store.List(c.ctx)
	if err != nil {
		return shareFailure(err)
	}
	var made []links.Link
	for _, l := range all {
		if l.MadeBy(user) {
			made = append(made, l)
		}
	}
	states, err := c.store.States(c.ctx, c.Colony.Mount, made)
	if err != nil {
		return shareFailure(err)
	}
	shown := make([]ownLink, len(made))
	for i, l := range made {
		if states[i] == links.Working && l.Kind == links.Collect && !l.Exposed {
			if site, _ := c.publisher(l.Path); site != "" { // the user must still be able to revoke it
				states[i] = links.Served
			}
		}
		shown[i] = newOwnLink(l, states[i])
		shown[i].Room = c.room(l)
		if err := c.Step(); err != nil {
			return err
		}
	}
	return c.reply(map[string][]ownLink{"links": shown})
}

// room is nil if it cannot be read: the user must still be able to revoke the link.
func (c *shareCall) room(l links.Link) *collecting.Room {
	if l.Kind != links.Collect {
		return nil
	}
	room, err := collecting.Link{ID: l.ID(), Expires: l.Latest(), Size: l.Size, Files: l.Files, Mount: c.Colony.Mount}.Room()
	if err != nil {
		return nil
	}
	return &room
}

// allowed tells the page whether to offer new links.
func (c *shareCall) allowed() error {
	user, err := accounts.Store(c.store).Get(c.ctx, c.User)
	if err != nil {
		return shareFailure(err)
	}
	return c.reply(map[string]bool{"allowed": !user.NoLinks})
}

// ownID returns the ID in the query. It answers for another user's link as for none.
func (c *shareCall) ownID() (string, error) {
	user, err := accounts.Store(c.store).Get(c.ctx, c.User)
	if err != nil {
		return "", shareFailure(err)
	}
	switch l, err := c.store.Get(c.ctx, c.query.Get("id")); {
	case err == nil && l.MadeBy(user):
		return l.ID(), nil
	case err == nil, honeyant.KindOf(err) == honeyant.NotExist:
		return "", refuse(http.StatusNotFound, "you have no such link")
	default:
		return "", shareFailure(err)
	}
}

func (c *shareCall) revoke() error {
	id, err := c.ownID()
	if err != nil {
		return err
	}
	if err := c.store.Remove(c.ctx, id); err != nil {
		return shareFailure(err)
	}
	return c.done()
}

// extend takes a time and not a duration, so that a repeated request adds nothing.
func (c *shareCall) extend() error {
	id, err := c.ownID()
	if err != nil {
		return err
	}
	change := links.Change{ByName: c.query.Get("by_name") == "true"}
	if c.query.Has("until") || !change.ByName {
		millis, err := strconv.ParseInt(c.query.Get("until"), 10, 64)
		if err != nil {
			return refuse(http.StatusBadRequest, "give until in milliseconds since 1970, or by_name=true")
		}
		change.Until = time.UnixMilli(millis)
	}
	if _, err := c.store.Change(c.ctx, id, change); err != nil {
		return shareFailure(err)
	}
	return c.done()
}
