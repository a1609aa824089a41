package drain

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/honeyant/honeyant/provision/kubeapi"
)

func budgetFor(why string) string {
	if why == "" {
		return "spare"
	}
	return "needed"
}

const budgetMissing = "The disruption budget spare is missing. Apply honeyant.yaml again; see: honeyant help kubernetes"

// spareNone keeps all guards out of a budget that is missing: nothing would limit their evictions.
func spareNone(wanted map[string]string) {
	for name, why := range wanted {
		wanted[name] = cmp.Or(why, budgetMissing)
	}
}

// placeGuards brings the guards and their budget closer to what is wanted, and reports whether
// they were so already.
func (c *Controller) placeGuards(ctx context.Context, o *objects, wanted map[string]string) (settled bool, _ error) {
	spare, moves := 0, false
	for name, g := range o.guards {
		why, stays := wanted[name]
		if !g.alive() {
			continue
		}
		if stays && why == "" {
			spare++
		}
		moves = moves || !stays || g.Metadata.Labels[budgetLabel] != budgetFor(why)
	}
	least := o.budget.Spec.MinAvailable
	switch {
	case least != nil && (moves || *least != spare-1):
		return false, c.closeBudget(ctx)
	case least == nil && !moves && spare > 0:
		version := fields{"resourceVersion": o.budget.Metadata.ResourceVersion}
		err := c.API.Patch(ctx, c.path(budgetPath), fields{"metadata": version, "spec": fields{"minAvailable": spare - 1}})
		if err != nil {
			return false, err
		}
	}
	var faults []error
	for name, g := range o.guards {
		why, stays := wanted[name]
		faults = append(faults, kubeapi.Unless(http.StatusNotFound, c.update(ctx, o, g, why, stays)))
	}
	for name, why := range wanted {
		if o.guards[name] == nil {
			faults = append(faults, c.create(ctx, o, name, why))
		}
	}
	return !moves, errors.Join(faults...)
}

func (c *Controller) closeBudget(ctx context.Context) error {
	return c.API.Patch(ctx, c.path(budgetPath), fields{"spec": fields{"minAvailable": nil}})
}

// update gives a guard its budget, its reason and its owner, or deletes it.
func (c *Controller) update(ctx context.Context, o *objects, g *pod, why string, stays bool) error {
	m, n := g.Metadata, o.nodes[g.Spec.NodeName]
	path := c.path(podsPath) + "/" + m.Name
	switch {
	case m.DeletionTimestamp != "":
		return nil
	case !stays || !g.alive():
		return c.API.Call(ctx, http.MethodDelete, path, fields{"preconditions": fields{"uid": m.UID}}, nil)
	case m.Labels[budgetLabel] == budgetFor(why) && m.Annotations[whyNote] == why && o.owns(g):
		return nil
	}
	err := c.API.Patch(ctx, path, fields{"metadata": fields{"resourceVersion": m.ResourceVersion,
		"labels": fields{budgetLabel: budgetFor(why)}, "annotations": fields{whyNote: why}, "ownerReferences": o.owners()}})
	if err != nil || !cordoned(n) {
		return err
	}
	if why == "" {
		c.Log.Info("the colony can spare a node", "node", n.Metadata.Name)
		return nil
	}
	c.Log.Info("a drain must wait", "node", n.Metadata.Name, "why", why)
	about := kubeapi.Reference{APIVersion: "v1", Kind: "Node", Name: n.Metadata.Name, UID: n.Metadata.UID}
	return kubeapi.Unless(http.StatusConflict, c.API.Warn(ctx, about, "DrainWaits", why))
}

// create makes a guard from the driver's image, which every node has.
func (c *Controller) create(ctx context.Context, o *objects, node, why string) error {
	var driver struct {
		Spec struct {
			Template struct {
				Spec struct {
					ImagePullSecrets []fields
					Containers       []struct{ Image string }
				}
			}
		}
	}
	err := c.API.Get(ctx, c.API.DaemonSetPath("node"), &driver)
	if err != nil {
		return err
	}
	like := driver.Spec.Template.Spec
	if len(like.Containers) == 0 {
		return errors.New("the DaemonSet node has no container")
	}
	return c.API.Call(ctx, http.MethodPost, c.path(podsPath), fields{
		"metadata": fields{
			"name":   "guard-" + kubeapi.MemberName(node),
			"labels": fields{"app": guardApp, budgetLabel: "needed"}, "annotations": fields{whyNote: why},
			"ownerReferences": o.owners(),
		},
		"spec": fields{
			"nodeName": node, "hostNetwork": true, "automountServiceAccountToken": false, "enableServiceLinks": false,
			"priorityClassName": "system-node-critical", "terminationGracePeriodSeconds": 1, "imagePullSecrets": like.ImagePullSecrets,
			// Some autoscalers skip a pod that tolerates their NoSchedule.
			"tolerations": []fields{{"operator": "Exists", "effect": "NoExecute"}},
			"containers": []fields{{
				"name": "guard", "image": like.Containers[0].Image, "imagePullPolicy": "IfNotPresent", "args": []string{"guard"},
				"resources":       fields{"requests": fields{"cpu": "1m", "memory": "16Mi"}},
				"securityContext": fields{"runAsUser": 65534, "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true},
			}},
		},
	}, nil)
}
