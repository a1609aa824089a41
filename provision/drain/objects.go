package drain

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"reflect"

	"github.com/honeyant/honeyant/provision/kubeapi"
)

// The names are those of dist/kubernetes/daemons.yaml.
const (
	budgetPath = "/apis/policy/v1/namespaces/%s/poddisruptionbudgets/spare"
	recordPath = "/api/v1/namespaces/%s/configmaps/members"
	podsPath   = "/api/v1/namespaces/%s/pods"

	guardApp    = "honeyant-guard"
	budgetLabel = "honeyant/budget"
	whyNote     = "honeyant/why"
)

// fields is an object, or a change of one, as it is sent.
type fields = map[string]any

type metadata struct {
	Name, UID, ResourceVersion, DeletionTimestamp string
	Labels, Annotations                           map[string]string
	OwnerReferences                               []struct{ UID string }
}

type pod struct {
	Metadata metadata
	Spec     struct{ NodeName string }
	Status   struct{ Phase string }
}

func (p *pod) alive() bool {
	return p.Metadata.DeletionTimestamp == "" && p.Status.Phase != "Failed" && p.Status.Phase != "Succeeded"
}

// objects are what a pass reads from the API server.
type objects struct {
	budget struct {
		Metadata metadata
		Spec     struct{ MinAvailable *int } // without it, the budget allows nothing
	}
	noBudget      bool // it was deleted, as some providers demand before an update
	nodes         map[string]*kubeapi.Node
	guards        map[string]*pod // by Node
	record        record
	recordVersion string
	recordUID     string
	versions      map[string]string // of the collections
}

// owners are those of a guard: kubectl drain refuses a pod that has no controller. A budget cannot
// be the owner, since its deletion would take the guards along (D5).
func (o *objects) owners() []fields {
	return []fields{{"apiVersion": "v1", "kind": "ConfigMap", "name": path.Base(recordPath), "uid": o.recordUID, "controller": true}}
}

func (o *objects) owns(g *pod) bool {
	owners := g.Metadata.OwnerReferences
	return len(owners) == 1 && owners[0].UID == o.recordUID
}

func cordoned(n *kubeapi.Node) bool {
	return n.Spec.Unschedulable || n.Metadata.DeletionTimestamp != ""
}

func (c *Controller) path(format string) string { return fmt.Sprintf(format, c.API.Namespace) }

// read takes the budget first: if that is closed, no guard is evicted after it was listed (D2). The
// record comes before the Nodes, so that it names none that is newer than their list.
func (c *Controller) read(ctx context.Context) (*objects, error) {
	o := &objects{nodes: map[string]*kubeapi.Node{}, guards: map[string]*pod{}}
	var (
		saved struct {
			Metadata metadata
			Data     struct{ Record string }
		}
		pods struct {
			Metadata metadata
			Items    []*pod
		}
		nodes struct {
			Metadata metadata
			Items    []*kubeapi.Node
		}
	)
	err := c.API.Get(ctx, c.path(budgetPath), &o.budget)
	if kubeapi.Unless(http.StatusNotFound, err) != nil {
		return nil, err
	}
	o.noBudget = err != nil
	for _, one := range []struct {
		path string
		to   any
	}{{c.path(recordPath), &saved}, {c.path(podsPath), &pods}, {kubeapi.NodesPath, &nodes}} {
		err := c.API.Get(ctx, one.path, one.to)
		if err != nil {
			return nil, err
		}
	}
	damaged := json.Unmarshal([]byte(saved.Data.Record), &o.record)
	if damaged != nil {
		o.record = record{} // it is made anew from the Nodes that are left
	}
	o.recordVersion, o.recordUID = saved.Metadata.ResourceVersion, saved.Metadata.UID
	o.versions = map[string]string{c.path(podsPath): pods.Metadata.ResourceVersion, kubeapi.NodesPath: nodes.Metadata.ResourceVersion}
	for _, n := range nodes.Items {
		o.nodes[n.Metadata.Name] = n
	}
	for _, p := range pods.Items {
		if p.Metadata.Labels["app"] == guardApp {
			o.guards[p.Spec.NodeName] = p
		}
	}
	return o, nil
}

func (c *Controller) saveRecord(ctx context.Context, o *objects, r record) error {
	if reflect.DeepEqual(r, o.record) {
		return nil
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return c.API.Patch(ctx, c.path(recordPath), fields{"metadata": fields{"resourceVersion": o.recordVersion}, "data": fields{"record": string(text)}})
}
