// This file defines an issuer that retries until it has a certificate, because certmagic's own
// pauses grow to six hours and cannot be interrupted. It asks the configured authorities in their
// order.

package credentials

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/modules/caddytls"
	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"
)

const issuerName = "honeyant_acme"

// persist makes a policy's first issuer a persistentIssuer, if all its issuers use ACME. dir is
// that of the storage.
func persist(policy object, dir string) {
	issuers := slices.Clone(listOf(policy["issuers"])) // other policies share the list
	if len(issuers) == 0 {
		issuers = []any{object{"module": "acme"}}
	}
	isOther := func(v any) bool {
		issuer, _ := v.(object)
		return issuer["module"] != "acme"
	}
	if slices.ContainsFunc(issuers, isOther) || policy["get_certificate"] != nil { // a handshake would wait
		return
	}
	first := maps.Clone(issuers[0].(object))
	first["module"], first["copy"], first["names"] = issuerName, dir, policy["subjects"]
	issuers[0], policy["issuers"] = first, issuers
}

// persistentIssuer stores a certificate under its own authority's name, whichever has signed it.
type persistentIssuer struct {
	caddytls.ACMEIssuer
	Copy  string   `json:"copy"`
	Names []string `json:"names"`

	log       *zap.Logger
	orders    *orders
	fallbacks []certmagic.Issuer
}

// CaddyModule implements caddy.Module.
func (*persistentIssuer) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "tls.issuance." + issuerName, New: func() caddy.Module { return new(persistentIssuer) }}
}

// Provision implements caddy.Provisioner.
func (i *persistentIssuer) Provision(ctx caddy.Context) error {
	s, ok := storages.Load(i.Copy)
	if !ok {
		return fmt.Errorf("the issuer %s is only for the colony's sites; write acme instead", issuerName)
	}
	i.orders, i.log = s.(*storage).orders, ctx.Logger()
	return i.ACMEIssuer.Provision(ctx)
}

// SetConfig implements caddytls.ConfigSetter.
func (i *persistentIssuer) SetConfig(config *certmagic.Config) {
	i.ACMEIssuer.SetConfig(config)
	i.fallbacks = config.Issuers[1:]
	i.orders.add(i)
}

// Cleanup implements caddy.CleanerUpper.
func (i *persistentIssuer) Cleanup() error {
	if i.orders != nil {
		i.orders.remove(i)
	}
	return nil
}

// Issue implements certmagic.Issuer.
func (i *persistentIssuer) Issue(ctx context.Context, request *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	if len(request.DNSNames) != 1 {
		return i.ACMEIssuer.Issue(ctx, request)
	}
	return i.orders.pursue(ctx, request)
}

func (i *persistentIssuer) serves(name string) bool { return slices.Contains(i.Names, name) }

// needsAddress is false if the authority may validate a name without connecting to it.
func (i *persistentIssuer) needsAddress() bool {
	return i.ExternalAccount == nil && (i.Challenges == nil || i.Challenges.DNS == nil)
}

func (i *persistentIssuer) hasStaging() bool {
	return i.TestCA != "" || i.CA == "" || i.CA == certmagic.DefaultACME.CA
}

func (i *persistentIssuer) order(ctx context.Context, request *x509.CertificateRequest, attempt int) (*certmagic.IssuedCertificate, error) {
	ctx = context.WithValue(ctx, certmagic.AttemptsCtxKey, &attempt)
	var failures []error
	for _, next := range append([]certmagic.Issuer{&i.ACMEIssuer}, i.fallbacks...) {
		if checker, ok := next.(certmagic.PreChecker); ok {
			if err := checker.PreCheck(ctx, request.DNSNames, false); err != nil {
				failures = append(failures, err)
				continue
			}
		}
		issued, err := next.Issue(ctx, request)
		if err == nil {
			return issued, nil
		}
		failures = append(failures, err)
	}
	err := errors.Join(failures...)
	if ctx.Err() == nil {
		i.log.Error("could not get certificate; will retry", zap.Strings("identifiers", request.DNSNames), zap.Error(err))
	}
	return nil, err
}
