package web

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/webui"
)

// DashboardPath is the dashboard's address below the drive's. The dot keeps it clear of people's
// folders.
const DashboardPath = "/.dashboard"

// Dashboard serves the status page. It needs no mount, so it works while the files do not.
type Dashboard struct {
	daemon *socket.Client
}

// NewDashboard returns the dashboard of the daemon whose socket is at path.
func NewDashboard(path string) *Dashboard {
	return &Dashboard{daemon: socket.New(path, socket.Options{})}
}

//go:embed admin
var adminFiles embed.FS

// dashboardPages are made at their first use, with and without acts and the terminal.
var dashboardPages = map[[2]bool]func() http.Handler{
	{false, false}: dashboardPage(false, false), {false, true}: dashboardPage(false, true),
	{true, false}: dashboardPage(true, false), {true, true}: dashboardPage(true, true),
}

func dashboardPage(acts, terminal bool) func() http.Handler {
	return sync.OnceValue(func() http.Handler {
		links, style, script := `<a href="../">Files</a>`, "", ""
		if terminal {
			links += `<a href="terminal">Terminal</a>`
		}
		if acts {
			style, script = joinAdminFiles("admin/*.css"), joinAdminFiles("admin/*.js")
		}
		return webui.Handler(strings.NewReplacer("<main>", `<main><nav id="gateway">`+links+"</nav>",
			"</style>", style+"</style>", "</script>", script+"</script>").Replace(webui.Page()))
	})
}

func joinAdminFiles(pattern string) (all string) {
	names, _ := fs.Glob(adminFiles, pattern) // the pattern is a constant
	for _, name := range names {
		text, _ := adminFiles.ReadFile(name) // it is built in
		all += string(text)
	}
	return all
}

// Serve answers a request at or below DashboardPath, of somebody who may only look. terminal adds a
// link to the terminal.
func (d *Dashboard) Serve(w http.ResponseWriter, r *http.Request, terminal bool) {
	d.serve(w, r, false, terminal)
}

func (d *Dashboard) serve(w http.ResponseWriter, r *http.Request, acts, terminal bool) {
	switch method, below := strings.CutPrefix(r.URL.Path, DashboardPath+"/"); {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		webui.Error(w, http.StatusForbidden, "this address is the dashboard's")
	case !below:
		w.Header().Set("Location", "."+DashboardPath+"/")
		w.WriteHeader(http.StatusFound)
	case method == "":
		dashboardPages[[2]bool{acts, terminal}]().ServeHTTP(w, r)
	case webui.Shows(method) && acts:
		d.ask(r.Context(), w, method, nil)
	case webui.Shows(method):
		d.ask(r.Context(), w, method, webui.LimitedParams(method))
	default:
		webui.Error(w, http.StatusNotFound, "the dashboard has no such page")
	}
}

// ask passes the daemon's answer on. Its errors have the key that the page expects.
func (d *Dashboard) ask(ctx context.Context, w http.ResponseWriter, method string, params []byte) {
	ctx, cancel := context.WithTimeout(ctx, webui.Deadline)
	defer cancel()
	resp, err := d.daemon.Do(ctx, http.MethodPost, "/v1/"+method, params)
	if err != nil {
		webui.Error(w, http.StatusServiceUnavailable, d.explain(ctx, err))
		return
	}
	defer resp.Body.Close()
	status := http.StatusOK
	if resp.StatusCode != status {
		status = http.StatusServiceUnavailable
	}
	webui.BeginJSON(w, status)
	io.Copy(w, resp.Body) // the page notices JSON that breaks off
}

// explain names this machine, since the browser may have reached any, and says what to do.
func (d *Dashboard) explain(ctx context.Context, err error) string {
	host, _ := os.Hostname() // the advice holds without it
	return fmt.Sprintf("on %s, which serves this page, %s. The other machines may be well: run `honeyant status` on one of them",
		cmp.Or(host, "the machine"), honeyant.Plain(d.daemon.Unanswered(ctx, err)))
}
