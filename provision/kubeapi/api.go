// Package kubeapi calls the API server of Kubernetes from a pod, over plain HTTP.
package kubeapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const (
	accountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

	// callDeadline bounds a call of the API server, other than a watch.
	callDeadline = 30 * time.Second
)

// API calls a Kubernetes API server.
type API struct {
	URL       string
	Namespace string // of this pod
	HTTP      *http.Client
	TokenFile string // read for each call, because the kubelet renews it
}

// InCluster returns the API of the cluster in which this process runs as a pod.
func InCluster() (*API, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" {
		return nil, errors.New("this runs as a pod; start it with: kubectl apply -f honeyant.yaml, or honeyant-csi.yaml")
	}
	pem, err := os.ReadFile(filepath.Join(accountDir, "ca.crt"))
	namespace, unread := os.ReadFile(filepath.Join(accountDir, "namespace"))
	if err = cmp.Or(err, unread); err != nil {
		return nil, fmt.Errorf("the pod needs a service account: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s/ca.crt holds no certificate", accountDir)
	}
	return &API{URL: "https://" + net.JoinHostPort(host, port), Namespace: string(namespace), TokenFile: filepath.Join(accountDir, "token"),
		HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}}, nil
}

// refusal is an error that the API server answered.
type refusal struct {
	Code    int
	Message string
}

func (r *refusal) Error() string { return "the API server answers: " + r.Message }

// Unless returns err, or nil if it is a refusal with that status.
func Unless(code int, err error) error {
	if r, ok := errors.AsType[*refusal](err); ok && r.Code == code {
		return nil
	}
	return err
}

// send returns the body of a successful answer. A PATCH is a JSON merge patch.
func (a *API) send(ctx context.Context, method, path string, body any) (io.ReadCloser, error) {
	token, err := os.ReadFile(a.TokenFile)
	var raw []byte
	if err == nil && body != nil {
		raw, err = json.Marshal(body)
	}
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, a.URL+path, bytes.NewReader(raw))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	req.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := a.HTTP.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 == 2 {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	r := &refusal{Code: resp.StatusCode, Message: resp.Status}
	_ = json.NewDecoder(resp.Body).Decode(r) // not every answer is JSON
	return nil, r
}

// Call sends body as JSON, and decodes the answer into result. Both may be nil.
func (a *API) Call(ctx context.Context, method, path string, body, result any) error {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	answer, err := a.send(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer answer.Close()
	if result == nil {
		result = new(struct{})
	}
	return json.NewDecoder(answer).Decode(result)
}

// Get reads an object or a list.
func (a *API) Get(ctx context.Context, path string, result any) error {
	return a.Call(ctx, http.MethodGet, path, nil, result)
}

// Patch changes an object. If the change names a resourceVersion that is not the object's, it is
// refused with http.StatusConflict.
func (a *API) Patch(ctx context.Context, path string, change map[string]any) error {
	return a.Call(ctx, http.MethodPatch, path, change, nil)
}

// AwaitChange returns when one of the collections has changed since its version, or cannot be
// watched any more, and at the latest after a pause.
func (a *API) AwaitChange(ctx context.Context, versions map[string]string, pause time.Duration) {
	idle, wake := context.WithTimeout(ctx, pause)
	defer wake()
	var watches sync.WaitGroup
	for path, version := range versions {
		watches.Go(func() {
			defer wake()
			events, err := a.send(idle, http.MethodGet, path+"?watch=1&resourceVersion="+version, nil)
			if err == nil {
				_, _ = events.Read(make([]byte, 1))
				events.Close()
			}
		})
	}
	<-idle.Done()
	watches.Wait()
}
