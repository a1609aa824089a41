// This file lists who may connect to a service, since a direct connection bypasses its site's
// login. Root, the service's own processes and the named callers may. An unknown name admits
// nobody.

package spec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	// AllCallers is the value of --allow-from that admits every program on the colony's machines.
	AllCallers = "all"
	// PortsStep is the step of the conversion that stores AllCallers where it is due.
	PortsStep = "ports"

	maxCallers = 100
)

// denial matches the lines of --caddy that can keep a visitor from a page.
var denial = lazyregexp.New(`\b(abort|error|basic_?auth|forward_auth|respond\b.*\b4\d\d|status +4\d\d)\b`)

// CleanCallers returns the values of --allow-from as they are stored: the names of applications,
// and directories from the volume's root. An empty value stands for none.
func CleanCallers(typed []string, mount string) (all []string, _ error) {
	for _, word := range typed {
		dir, inColony := strings.CutPrefix(path.Clean(word), mount+"/")
		switch {
		case word == "":
		case IsAppName(word):
			all = append(all, word)
		case inColony && checkText(dir) == nil:
			all = append(all, "/"+dir)
		default:
			return nil, fmt.Errorf("--allow-from %q: name an application, the directory of a service or PHP site in %s, or all", word, mount)
		}
	}
	all = slices.Compact(slices.Sorted(slices.Values(all)))
	switch {
	case len(all) > 1 && slices.Contains(all, AllCallers):
		return nil, fmt.Errorf("--allow-from %s admits everybody; give either that or the callers' names", AllCallers)
	case len(all) > maxCallers:
		return nil, fmt.Errorf("--allow-from takes %d callers at most", maxCallers)
	}
	return all, nil
}

// TypedCallers is the inverse of CleanCallers.
func TypedCallers(stored []string, mount string) (all []string) {
	for _, word := range stored {
		if path.IsAbs(word) {
			word = mount + word
		}
		all = append(all, word)
	}
	return all
}

// AccessFlags returns the flags that open the service.
func (s Service) AccessFlags(mount string) (words []string) {
	if flag := s.Opening().Flag(); flag != "" {
		words = append(words, flag)
	}
	if len(s.AllowFrom) > 0 {
		words = append(words, "--allow-from", strings.Join(TypedCallers(s.AllowFrom, mount), ","))
	}
	return words
}

// AdmitsAll reports whether the definition lets every program on the colony's machines connect. A
// recipe's server asks for a password, and a port that is open to the world has nothing to guard.
func (s Service) AdmitsAll() bool {
	return s.Recipe != "" || slices.Contains(s.AllowFrom, AllCallers) || s.Opening().Has(s.Port)
}

// Callers says who may connect to a service, besides root and the daemon's user.
type Callers struct {
	Users []uint32 `json:"users,omitempty"`
	Dirs  []string `json:"dirs,omitempty"` // of the services whose containers may
}

// Neighbours is all that decides who may call whom.
type Neighbours struct {
	Services []Service
	Sites    []Site
	Apps     []App

	conversion Conversion
	tasks      []ConversionTask
	damaged    bool // so a login may be unknown
}

// ListFunc is registry.Client.List.
type ListFunc func(ctx context.Context, prefix string) ([]registry.Entry, error)

// LoadNeighbours skips damaged records, so that one of them stops no other service.
func LoadNeighbours(ctx context.Context, list ListFunc) (*Neighbours, error) {
	var n Neighbours
	for _, prefix := range NeighbourPrefixes {
		entries, err := list(ctx, prefix)
		if errors.Is(err, honeyant.Corrupt) && prefix != registry.Services {
			n.damaged, err = true, nil
		}
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			n.add(prefix, e)
		}
	}
	return &n, nil
}

// NeighbourPrefixes are the parts of the registry that LoadNeighbours reads. The conversion comes
// first: by the time that a task is done, its definition is stored.
var NeighbourPrefixes = []string{registry.Conversion, registry.Services, registry.Sites, registry.Apps}

func (n *Neighbours) add(prefix string, e registry.Entry) {
	switch {
	case prefix == registry.Services:
		n.Services = appendDecoded(n.Services, e)
	case prefix == registry.Sites:
		n.Sites = appendDecoded(n.Sites, e)
	case prefix == registry.Apps:
		n.Apps = appendDecoded(n.Apps, e)
	case e.Key == conversionKey:
		_ = json.Unmarshal(e.Value, &n.conversion) // then it has not begun
	case strings.HasPrefix(e.Key, tasksPrefix):
		n.tasks = appendDecoded(n.tasks, e)
	}
}

func appendDecoded[T any](all []T, e registry.Entry) []T {
	var one T
	unread := json.Unmarshal(e.Value, &one)
	if unread != nil {
		return all
	}
	return append(all, one)
}

// Callers returns who may connect to a service, or nil if everybody may.
func (n *Neighbours) Callers(s Service) *Callers {
	if s.AdmitsAll() || n.AwaitsConversion(s) && n.KeepsCallers(s) {
		return nil
	}
	c := &Callers{Users: []uint32{s.UID}, Dirs: []string{s.Path}}
	for _, name := range s.AllowFrom {
		named := n.find(name)
		c.Users, c.Dirs = append(c.Users, named.Users...), append(c.Dirs, named.Dirs...)
	}
	return c
}

// Knows reports whether a value of Service.AllowFrom fits anything.
func (n *Neighbours) Knows(name string) bool {
	return name == AllCallers || len(n.find(name).Users) > 0
}

func (n *Neighbours) find(name string) (c Callers) {
	dir := name
	if !path.IsAbs(name) {
		dir = AppDir(name)
	}
	for _, app := range n.Apps {
		if AppDir(app.Name) == dir {
			c.Users, c.Dirs = append(c.Users, app.UID), append(c.Dirs, dir)
		}
	}
	for _, s := range n.Services {
		if s.Path == dir && s.Release.App == "" {
			c.Users, c.Dirs = append(c.Users, s.UID), append(c.Dirs, dir)
		}
	}
	for _, s := range n.Sites {
		if s.UID != 0 && s.Release.App == "" && (s.Home == dir || s.PHP == dir) {
			c.Users = append(c.Users, s.UID)
		}
	}
	return c
}

// UserNames says, for a message, whom each own user belongs to.
func (n *Neighbours) UserNames() map[uint32]string {
	all := map[uint32]string{}
	for _, s := range n.Sites {
		all[s.UID] = "the site " + s.Name
	}
	for _, s := range n.Services {
		all[s.UID] = "the service in " + s.Path
	}
	for _, app := range n.Apps {
		all[app.UID] = "the application " + app.Name
	}
	maps.DeleteFunc(all, func(id uint32, _ string) bool { return !IsOwnUser(id) })
	return all
}

// AwaitsConversion reports whether the service may be from before callers could be named.
func (n *Neighbours) AwaitsConversion(s Service) bool {
	isOpen := func(t ConversionTask) bool { return t.Step == PortsStep && t.Subject == s.Path && !t.Done }
	return !n.conversion.Done && (!slices.Contains(n.conversion.Planned, PortsStep) || slices.ContainsFunc(n.tasks, isOpen))
}

// KeepsCallers reports whether the conversion gives a service AllCallers. It does unless a site
// has a login or a denial that those callers could skip.
func (n *Neighbours) KeepsCallers(s Service) bool {
	guards := func(site Site) bool {
		return site.LeadsTo(s) && (len(site.Login) > 0 || denial.MatchString(strings.Join(site.Caddy, " ")))
	}
	return !n.damaged && len(s.AllowFrom) == 0 && !s.AdmitsAll() && !slices.ContainsFunc(n.Sites, guards)
}

// LeadsTo reports whether a site may pass its requests to a service. Of --to, only the port counts.
func (s Site) LeadsTo(service Service) bool {
	hasPort := func(to string) bool {
		to = strings.TrimSuffix(to, "/")
		return service.Port != 0 && (strings.HasSuffix(to, fmt.Sprint(":", service.Port)) || strings.HasSuffix(to, service.LocalAddress()))
	}
	return strings.HasPrefix(s.Follow, service.Path+":") || slices.ContainsFunc(s.To, hasPort)
}

// DialsPort reports whether --to names one of the ports on another machine than the gateway's own.
func (s Site) DialsPort(ports PortList) bool {
	return slices.ContainsFunc(s.To, func(to string) bool {
		if _, rest, hasScheme := strings.Cut(to, "://"); hasScheme {
			to = rest
		}
		host, port, _ := net.SplitHostPort(strings.TrimSuffix(to, "/")) // then it names none
		r, ok := ParsePortRange(port)
		return ok && host != "localhost" && !net.ParseIP(host).IsLoopback() && Opening{Ports: ports}.Covers(r)
	})
}
