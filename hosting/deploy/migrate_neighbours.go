// This file finds the other sites and services that can write to an application's directory or
// database. Access counts whether or not it was used, since the colony does not see who writes.

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// neighbour is a site, service, job or application that goes on during a migration.
type neighbour struct {
	words      string   // name it in a sentence
	dirs       []string // in which it can write
	definition string   // as JSON
}

func newNeighbour(words string, definition any, dirs ...string) neighbour {
	text, _ := json.Marshal(definition) // it has come from JSON
	return neighbour{words, dirs, string(text)}
}

// names is true only for a whole word: /apps/shop2 is not /apps/shop.
func (n neighbour) names(word string) bool {
	return regexp.MustCompile(regexp.QuoteMeta(word) + `[^\w-]`).MatchString(n.definition)
}

func (n neighbour) writesIn(dir string) bool {
	return n.names(dir) || slices.ContainsFunc(n.dirs, func(own string) bool { return overlap(own, dir) })
}

func overlap(a, b string) bool { return controller.Within(a, b) || controller.Within(b, a) }

// listNeighbours returns all that is not the application's own.
func listNeighbours(ctx context.Context, colony registry.Client, app string) (all []neighbour, _ error) {
	sites, unreadSites := registry.ListJSON[spec.Site](ctx, colony, registry.Sites)
	services, unreadServices := registry.ListJSON[spec.Service](ctx, colony, registry.Services)
	jobs, unreadJobs := registry.ListJSON[spec.Job](ctx, colony, registry.Jobs)
	if err := errors.Join(unreadSites, unreadServices, unreadJobs); err != nil {
		return nil, err
	}
	for _, s := range sites {
		if s.Release.App != app {
			s.Root = "" // it is only read
			all = append(all, newNeighbour("the site "+s.Name, s, append(s.Writable(), s.PHP)...))
		}
	}
	for _, s := range services {
		if s.Release.App != app {
			all = append(all, newNeighbour("the service in "+s.Path, s, s.Path))
		}
	}
	for _, j := range jobs {
		if j.App != app {
			all = append(all, newNeighbour("the "+j.Words(), j))
		}
	}
	for name, live := range spec.GroupByApp(sites, services) {
		if name == app {
			continue
		}
		r, err := spec.LoadRelease(ctx, colony, name, live.Release.Number)
		if err != nil {
			return nil, err
		}
		all = append(all, newNeighbour("the application "+name, r))
	}
	return all, nil
}

// noteNeighbours finds those that can write to the directory or the database at any time.
func (m *migration) noteNeighbours(ctx context.Context) error {
	all, err := listNeighbours(ctx, m.registry(), m.plan.App)
	if err != nil {
		return err
	}
	for _, n := range all {
		if n.writesIn(m.plan.Service.Path) {
			m.doubt(n.words + " can write to its directory")
		}
	}
	return m.withDatabase(func(_ context.Context, db *spec.AppDatabase) error {
		for _, n := range all {
			if strings.Contains(n.definition, db.Password) {
				m.doubt(n.words + " uses its database too")
			}
		}
		return nil
	})(ctx)
}

// noteCallers finds those that reach a release at its service address, where it has no gate.
func (m *migration) noteCallers(ctx context.Context) error {
	all, err := listNeighbours(ctx, m.registry(), m.plan.App)
	for _, s := range m.plan.Start.Services {
		_, port, _ := net.SplitHostPort(s.LocalAddress()) // a container has another host for it
		if port == "" {
			continue
		}
		address := regexp.MustCompile(fmt.Sprintf(`\b%s\b|(localhost|127\.0\.0\.1):%d\b`, port, s.Port))
		for _, n := range all {
			if address.MatchString(n.definition) {
				m.doubt(n.words + " has its address, which no gate guards")
			}
		}
	}
	return err
}

// noteExports takes a share of an unknown mount point for one of the whole colony.
func (m *migration) noteExports(ctx context.Context) error {
	var byMachine map[string][]api.ExportStatus
	err := api.ColonyExportsMethod.Query(ctx, m.Call, &byMachine)
	for _, exports := range byMachine {
		for _, e := range exports {
			dir := "/"
			if e.Protocol == "nfs" {
				dir = e.Name
			} else if controller.Within(e.Path, m.Mount) {
				dir = "/" + strings.TrimLeft(strings.TrimPrefix(e.Path, m.Mount), "/")
			}
			if !e.ReadOnly && overlap(dir, m.plan.Service.Path) {
				m.doubt("the clients of the export " + e.Path + " can write to its directory")
			}
		}
	}
	return err
}
