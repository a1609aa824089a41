package drive

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/honeyant/honeyant/internal/dashboard"
	"github.com/honeyant/honeyant/internal/webpage"
)

// DashboardPath is the dashboard's address below the drive's. The dot keeps it clear of people's
// folders.
const DashboardPath = "/.dashboard"

// Dashboard serves the status page. It needs no mount, so it works while the files do not.
type Dashboard struct {
	page, adminPage http.Handler
	daemon          *http.Client
	socket          string
}

// NewDashboard returns the dashboard of the daemon at socket.
func NewDashboard(socket string) *Dashboard {
	page := func(more string) http.Handler {
		return webpage.Handler(strings.Replace(dashboard.Page, "<main>", `<main><nav id="gateway"><a href="../">Files</a>`+more+"</nav>", 1))
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	return &Dashboard{
		page: page(""), adminPage: page(`<a href="terminal">Terminal</a>`), socket: socket,
		daemon: &http.Client{Timeout: dashboard.Deadline, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}},
	}
}

// Serve answers a request at or below DashboardPath. terminal adds a link to the terminal.
func (d *Dashboard) Serve(w http.ResponseWriter, r *http.Request, terminal bool) {
	switch method, below := strings.CutPrefix(r.URL.Path, DashboardPath+"/"); {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		webpage.Error(w, http.StatusForbidden, "this address is the dashboard's")
	case !below:
		w.Header().Set("Location", "."+DashboardPath+"/")
		w.WriteHeader(http.StatusFound)
	case method == "" && terminal:
		d.adminPage.ServeHTTP(w, r)
	case method == "":
		d.page.ServeHTTP(w, r)
	case dashboard.Shows(method):
		d.ask(w, method)
	default:
		webpage.Error(w, http.StatusNotFound, "the dashboard has no such page")
	}
}

// ask passes the daemon's answer on. Its errors have the key that the page expects.
func (d *Dashboard) ask(w http.ResponseWriter, method string) {
	resp, err := d.daemon.Post("http://honeyant/v1/"+method, "application/json", nil)
	if err != nil {
		webpage.Error(w, http.StatusServiceUnavailable, "no daemon answers the gateway at "+d.socket)
		return
	}
	defer resp.Body.Close()
	status := http.StatusOK
	if resp.StatusCode != status {
		status = http.StatusServiceUnavailable
	}
	webpage.BeginJSON(w, status)
	io.Copy(w, resp.Body) // the page notices JSON that breaks off
}
