package drain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

const recordUID = "uid-of-members"

// apiServer has Nodes, guards that start at once, and the eviction by their budgets.
// test/kubernetes has the real one.
type apiServer struct {
	mu            sync.Mutex
	nodes         map[string]bool // whether it is cordoned
	guards        map[string]*pod // by Node
	least         *int            // of the budget spare
	budgetVersion int
	noBudget      bool // the budget spare is deleted
	record        string
	events        []string
}

func (a *apiServer) do(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

// evict reports whether a node has no guard any more.
func (a *apiServer) evict(node string) (gone bool) {
	a.do(func() {
		spare := 0
		for _, g := range a.guards {
			if g.Metadata.Labels[budgetLabel] == "spare" {
				spare++
			}
		}
		g := a.guards[node]
		if g != nil && g.Metadata.Labels[budgetLabel] == "spare" && (a.noBudget || a.least != nil && spare > *a.least) {
			a.budgetVersion++
			delete(a.guards, node)
		}
		gone = a.guards[node] == nil
	})
	return gone
}

func (a *apiServer) RoundTrip(req *http.Request) (*http.Response, error) {
	pause := 10 * time.Millisecond
	if req.URL.Query().Has("watch") {
		pause = time.Second
	}
	err := wait.For(req.Context(), pause)
	if err != nil {
		return nil, err
	}
	answer := httptest.NewRecorder()
	a.do(func() {
		code, body := a.serve(req)
		answer.WriteHeader(code)
		_ = json.NewEncoder(answer).Encode(body)
	})
	return answer.Result(), nil
}

func (a *apiServer) serve(req *http.Request) (int, any) {
	var sent struct {
		Metadata metadata
		Message  string
		Data     struct{ Record string }
		Spec     struct {
			NodeName     string
			MinAvailable *int
		}
	}
	_ = json.NewDecoder(req.Body).Decode(&sent) // a GET has no body
	route := req.Method + " " + strings.Replace(req.URL.Path, "/ns/", "/%s/", 1)
	guard := strings.TrimPrefix(path.Base(route), "guard-")
	switch {
	case strings.Contains(route, "/daemonsets/"):
		return http.StatusOK, json.RawMessage(`{"metadata": {"uid": "u"}, "spec": {"template": {"spec": {"containers": [{"image": "driver"}]}}}}`)
	case route == "GET "+kubeapi.NodesPath:
		var items []fields
		for name, cordoned := range a.nodes {
			items = append(items, fields{"metadata": fields{"name": name}, "spec": fields{"unschedulable": cordoned},
				"status": fields{"conditions": []fields{{"type": "Ready", "status": "True"}}}})
		}
		return http.StatusOK, fields{"items": items}
	case route == "GET "+podsPath:
		return http.StatusOK, fields{"items": slices.Collect(maps.Values(a.guards))}
	case strings.HasSuffix(route, budgetPath) && a.noBudget:
		return http.StatusNotFound, fields{}
	case route == "GET "+budgetPath:
		return http.StatusOK, fields{"metadata": fields{"resourceVersion": fmt.Sprint(a.budgetVersion)}, "spec": fields{"minAvailable": a.least}}
	case route == "GET "+recordPath:
		return http.StatusOK, fields{"metadata": fields{"uid": recordUID}, "data": fields{"record": a.record}}
	case route == "PATCH "+recordPath:
		a.record = sent.Data.Record
	case route == "PATCH "+budgetPath:
		if now := fmt.Sprint(a.budgetVersion); cmp.Or(sent.Metadata.ResourceVersion, now) != now {
			return http.StatusConflict, fields{}
		}
		a.least, a.budgetVersion = sent.Spec.MinAvailable, a.budgetVersion+1
	case route == "POST "+podsPath:
		g := &pod{Metadata: sent.Metadata}
		g.Spec.NodeName, g.Status.Phase = sent.Spec.NodeName, "Running"
		a.guards[g.Spec.NodeName] = g
	case strings.HasSuffix(route, "/events"):
		a.events = append(a.events, sent.Message)
	case a.guards[guard] == nil:
		return http.StatusNotFound, fields{}
	case req.Method == http.MethodDelete:
		delete(a.guards, guard)
	case req.Method == http.MethodPatch:
		maps.Copy(a.guards[guard].Metadata.Labels, sent.Metadata.Labels)
		a.guards[guard].Metadata.Annotations = sent.Metadata.Annotations
		a.guards[guard].Metadata.OwnerReferences = sent.Metadata.OwnerReferences
	}
	return http.StatusOK, fields{}
}
