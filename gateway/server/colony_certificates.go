// Caddy gets certificates in the background, and tells only its log why it cannot. This keeps the
// last error of each name for the report, until the name has a certificate that is newer.

package server

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddyevents"
	"github.com/caddyserver/caddy/v2/modules/caddytls"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/credentials"
	"github.com/honeyant/honeyant/internal/wait"
)

// maxCertificateErrors bounds the names, which visitors choose where certificates come on demand.
const maxCertificateErrors = 10_000

type certificateErrors struct {
	changed chan<- struct{}

	mu     sync.Mutex
	byName map[string]certificateError
}

type certificateError struct {
	text     string
	notAfter time.Time // of the certificate that the name had then
}

func (c *certificateErrors) subscribe(ctx caddy.Context) error {
	app, err := ctx.App("events")
	if err != nil {
		return err
	}
	return app.(*caddyevents.App).Subscribe(&caddyevents.Subscription{Events: []string{"cert_failed", "cached_managed_cert"}, Handlers: []caddyevents.Handler{c}})
}

// Handle implements caddyevents.Handler.
func (c *certificateErrors) Handle(_ context.Context, e caddy.Event) error {
	defer wait.Wake(c.changed)
	name, _ := e.Data["identifier"].(string)
	text := fmt.Sprint(e.Data["error"])
	if e.Name() != "cert_failed" || strings.Contains(text, context.Canceled.Error()) { // by a reload
		return nil
	}
	c.note(name, errors.New(text))
	return nil
}

// note keeps the reason why a name has no new certificate. nil deletes it.
func (c *certificateErrors) note(name string, err error) {
	defer wait.Wake(c.changed)
	_, notAfter := validity(name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		delete(c.byName, name)
		return
	}
	if c.byName == nil || len(c.byName) >= maxCertificateErrors {
		c.byName = map[string]certificateError{}
	}
	c.byName[name] = certificateError{strings.ReplaceAll(err.Error(), "\n", "; "), notAfter}
}

// validity is that of the name's newest certificate.
func validity(name string) (notBefore, notAfter time.Time) {
	for _, cert := range caddytls.AllMatchingCertificates(name) {
		if cert.Leaf != nil && !isPrivateCover(cert.Leaf, name) && cert.Leaf.NotAfter.After(notAfter) {
			notBefore, notAfter = cert.Leaf.NotBefore, cert.Leaf.NotAfter
		}
	}
	return notBefore, notAfter
}

// isPrivateCover reports whether a certificate is that of an internal wildcard above the name.
func isPrivateCover(leaf *x509.Certificate, name string) bool {
	return strings.HasPrefix(leaf.Issuer.CommonName, credentials.AuthorityName) && len(leaf.DNSNames) > 0 && leaf.DNSNames[0] != name
}

func (c *certificateErrors) fill(r *spec.SiteReport, name string) {
	r.CertificateFrom, r.CertificateUntil = validity(name)
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := c.byName[name]; last.notAfter.Equal(r.CertificateUntil) {
		r.CertificateError = last.text
	}
}
