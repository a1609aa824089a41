package drive

import (
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/ui/dashboard"
	"github.com/honeyant/honeyant/internal/ui/webpage"
)

// DashboardPath is the dashboard's address below the drive's. The dot keeps it clear of people's
// folders.
const DashboardPath = "/.dashboard"

// Dashboard serves the status page. It needs no mount, so it works while the files do not.
type Dashboard struct {
	page, adminPage http.Handler
	daemon          *socket.Client
	socket          string
}

// NewDashboard returns the dashboard of the daemon whose socket is at path.
func NewDashboard(path string) *Dashboard {
	page := func(more string) http.Handler {
		return webpage.Handler(strings.Replace(dashboard.Page, "<main>", `<main><nav id="gateway"><a href="../">Files</a>`+more+"</nav>", 1))
	}
	return &Dashboard{
		page: page(""), adminPage: page(`<a href="terminal">Terminal</a>`), socket: path,
		daemon: socket.New(path, socket.Options{}),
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
		d.ask(r.Context(), w, method)
	default:
		webpage.Error(w, http.StatusNotFound, "the dashboard has no such page")
	}
}

// ask passes the daemon's answer on. Its errors have the key that the page expects.
func (d *Dashboard) ask(ctx context.Context, w http.ResponseWriter, method string) {
	ctx, cancel := context.WithTimeout(ctx, dashboard.Deadline)
	defer cancel()
	resp, err := d.daemon.Do(ctx, http.MethodPost, "/v1/"+method, nil)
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
