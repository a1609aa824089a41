package credentials

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/internal/wait"
)

const lifetime = 90 * 24 * time.Hour

// issuer counts its certificates.
type issuer struct{ issued atomic.Int64 }

func (*issuer) IssuerKey() string { return "ca" }

func (i *issuer) Issue(_ context.Context, request *x509.CertificateRequest) (*certmagic.IssuedCertificate, error) {
	time.Sleep(2 * minLease)
	i.issued.Add(1)
	template := &x509.Certificate{DNSNames: request.DNSNames, NotBefore: time.Now(), NotAfter: time.Now().Add(lifetime)}
	der, err := x509.CreateCertificate(rand.Reader, template, &x509.Certificate{}, request.PublicKey, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	return &certmagic.IssuedCertificate{Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}, err
}

func newManager(s *storage, authority *issuer) (cache *certmagic.Cache, config *certmagic.Config) {
	cache = certmagic.NewCache(certmagic.CacheOptions{Logger: zap.NewNop(),
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return config, nil }})
	config = certmagic.New(cache, certmagic.Config{Storage: s, Issuers: []certmagic.Issuer{authority},
		Logger: zap.NewNop(), DisableARI: true, OCSP: certmagic.OCSPConfig{DisableStapling: true}})
	return cache, config
}

// The storage relies on the order in which certmagic writes and reads a certificate's files.
func TestThreeGatewaysOrderAndRenewOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, authority := registrytest.New(), &issuer{}
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		for round := range int64(3) {
			var group sync.WaitGroup
			for _, dir := range dirs {
				group.Go(func() {
					cache, config := newManager(newStorage(r, dir, quiet), authority)
					defer cache.Stop()
					err := config.ManageSync(t.Context(), []string{"example.org"})
					served := cache.AllMatchingCertificates("example.org")
					if err != nil || len(served) != 1 || time.Until(served[0].Leaf.NotAfter) < lifetime-time.Hour {
						t.Errorf("round %d: %d certificates, or an old one: %v", round, len(served), err)
					}
				})
			}
			group.Wait()
			if got := authority.issued.Load(); got != round+1 {
				t.Fatalf("round %d: %d certificates were issued", round, got)
			}
			time.Sleep(lifetime * 3 / 4)
		}
	})
}

// A read that takes longer than a start would wait does not prove that the certificate is missing,
// or that it is still the old one.
func TestASlowColonyCostsNoSecondCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, authority := registrytest.New(), &issuer{}
		slow := registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			if err := wait.For(ctx, 2*copyDeadline); err != nil {
				return err
			}
			return r.Call(ctx, method, params, result)
		}}
		stores := []*storage{newStorage(r, t.TempDir(), quiet), newStorage(slow, t.TempDir(), quiet)}
		for _, s := range stores {
			cache, config := newManager(s, authority)
			must(t, config.ObtainCertAsync(t.Context(), "example.org"))
			cache.Stop()
		}
		if got := authority.issued.Load(); got != 1 {
			t.Errorf("%d certificates were issued", got)
		}
		time.Sleep(lifetime * 3 / 4)
		for _, s := range stores {
			cache, config := newManager(s, authority)
			_, err := config.CacheManagedCertificate(t.Context(), "example.org")
			must(t, err, cache.RenewManagedCertificates(t.Context()))
			time.Sleep(5 * time.Minute) // it renews in the background
			if time.Until(cache.AllMatchingCertificates("example.org")[0].Leaf.NotAfter) < lifetime-time.Hour {
				t.Error("a gateway serves the old certificate")
			}
			cache.Stop()
		}
		if got := authority.issued.Load(); got != 2 {
			t.Errorf("%d certificates were issued, with the renewal", got)
		}
	})
}
