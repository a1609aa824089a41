package kubeapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"time"
)

// Reference names an object.
type Reference struct {
	APIVersion string `json:"apiVersion,omitempty"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace,omitempty"`
	Name       string `json:"name"`
	UID        string `json:"uid"`
}

// Warn shows a text among the events of an object. The event is named after its text, so a repeat
// is refused with http.StatusConflict.
func (a *API) Warn(ctx context.Context, about Reference, reason, text string) error {
	const source = "honeyant"
	now := time.Now().UTC().Format(time.RFC3339)
	return a.Call(ctx, http.MethodPost, "/api/v1/namespaces/"+cmp.Or(about.Namespace, "default")+"/events", map[string]any{
		"metadata":       map[string]string{"name": fmt.Sprintf("%s.%.12x", source, sha256.Sum256([]byte(about.UID+text)))},
		"involvedObject": about, "type": "Warning", "reason": reason, "message": text, "count": 1,
		"source": map[string]string{"component": source}, "firstTimestamp": now, "lastTimestamp": now,
	}, nil)
}
