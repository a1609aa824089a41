package gateway

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/gateway/terminal"
)

const dashboardOff = "off"

// terminalConfig switches the dashboard's terminal on.
type terminalConfig struct {
	Account string         `json:"account"` // of the system
	Admins  []string       `json:"admins"`  // of the drive
	Idle    caddy.Duration `json:"idle,omitempty"`
}

// parse reads the rest of `terminal ACCOUNT { admins NAME...; idle TIME }`.
func (c *terminalConfig) parse(d *caddyfile.Dispenser) error {
	for nesting := d.Nesting(); d.NextBlock(nesting); {
		switch name, values := d.Val(), d.RemainingArgs(); name {
		case "admins":
			c.Admins = append(c.Admins, values...)
		case "idle":
			idle, err := caddy.ParseDuration(strings.Join(values, " "))
			if err != nil || idle <= 0 {
				return d.Err("idle: write a time such as 30m")
			}
			c.Idle = caddy.Duration(idle)
		default:
			return d.Errf("terminal takes admins and idle, not %q", name)
		}
	}
	return nil
}

// terminalKey identifies a terminal: its sessions outlive a reload that leaves this as it is.
func (m *davModule) terminalKey() string { return fmt.Sprintf("%q %#v", m.Users, *m.Terminal) }

func (m *davModule) provisionDashboard() (err error) {
	if m.Dashboard == dashboardOff {
		return nil
	}
	m.dashboard = web.NewDashboard(cmp.Or(m.Dashboard, DefaultSocket))
	if c := m.Terminal; c != nil {
		m.terminal, err = keep(m.shared, m.terminalKey(), func() (*terminal.Server, error) {
			return terminal.New(terminal.Options{Account: c.Account, Admins: c.Admins, Idle: time.Duration(c.Idle), Users: m.users, Log: m.log})
		})
	}
	return err
}

// Cleanup ends the terminal's sessions, unless the next configuration has the same terminal.
func (m *davModule) Cleanup() (err error) {
	if m.terminal != nil {
		_, err = m.shared.servers.Delete(m.terminalKey())
	}
	return err
}

func (m *davModule) isDashboard(r *http.Request) bool {
	return m.dashboard != nil && strings.HasPrefix(r.URL.Path+"/", web.DashboardPath+"/")
}

// mayLook reports whether somebody sees the dashboard.
func (m *davModule) mayLook(name string, ownLogin bool) bool {
	_, acts := m.administrator(name, ownLogin)
	return name != "" && (acts || m.hasTerminal(name) || slices.Contains(m.Admins, name) && m.users.IsMeantAt(name, m.Sites))
}

func (m *davModule) hasTerminal(name string) bool {
	return m.terminal.Admits(name) && m.users.IsMeantAt(name, m.Sites)
}

// administrator finds one of the colony's. Another handler's login may give the name to anybody.
func (m *davModule) administrator(name string, ownLogin bool) (a web.Administrator, is bool) {
	a = web.Administrator{Name: name, Colony: m.colony(), Log: m.log}
	if !ownLogin || a.Colony == nil {
		return a, false
	}
	a.Hash, is = m.users.Administrator(name)
	return a, is
}

// driveAddress returns the address of the drive's root, as the browser has it.
func driveAddress(r *http.Request, secure bool) string {
	at := url.URL{Scheme: "http", Host: r.Host}
	if secure {
		at.Scheme = "https"
	}
	if whole, ok := r.Context().Value(caddyhttp.OriginalRequestCtxKey).(http.Request); ok && whole.URL != nil {
		if prefix, ok := strings.CutSuffix(whole.URL.Path, r.URL.Path); ok {
			at.Path = prefix
		}
	}
	return at.String()
}

// serveDashboard answers somebody who has logged in.
func (m *davModule) serveDashboard(w http.ResponseWriter, r *http.Request, ownLogin bool) {
	trusted, _ := caddyhttp.GetVar(r.Context(), caddyhttp.TrustedProxyVarKey).(bool)
	secure := r.TLS != nil || trusted && r.Header.Get("X-Forwarded-Proto") == "https"
	admin, acts := m.administrator(userOf(r), ownLogin)
	isTerminal := r.URL.Path == web.DashboardPath+"/terminal"
	switch {
	case !m.mayLook(userOf(r), ownLogin):
		http.Error(w, "The dashboard is for administrators. Name them with --admin NAME, or with `admins NAME` in the dav block; "+
			"on a site of the colony, with: honeyant user admin NAME", http.StatusForbidden)
	case !isTerminal && acts:
		admin.From, admin.Address, admin.Terminal = clientOf(r).String(), driveAddress(r, secure), secure && m.hasTerminal(admin.Name)
		m.dashboard.ServeAdministrator(w, r, admin)
	case !isTerminal:
		m.dashboard.Serve(w, r, secure && m.hasTerminal(userOf(r)))
	case !m.users.IsMeantAt(userOf(r), m.Sites):
		http.Error(w, "The terminal is not for this user; see: honeyant gateway help terminal", http.StatusForbidden)
	case secure:
		m.terminal.Serve(w, r, userOf(r))
	default:
		http.Error(w, "The terminal works over HTTPS only.", http.StatusForbidden)
	}
}

var _ caddy.CleanerUpper = (*davModule)(nil)
