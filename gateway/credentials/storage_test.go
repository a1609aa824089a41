package credentials

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"
	"go.uber.org/zap"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

func put(t *testing.T, s certmagic.Storage, b keyring.Bundle, files []string) {
	t.Helper()
	for _, file := range files {
		must(t, s.Store(t.Context(), site+file, b[file]))
	}
}

func get(t *testing.T, s certmagic.Storage) keyring.Bundle {
	return keyring.ReadBundle(func(file string) ([]byte, error) { return s.Load(t.Context(), site+file) })
}

func TestACrashLeavesNoHalfCertificate(t *testing.T) {
	old, renewed := newBundle(t), newBundle(t)
	for written := range len(files) + 1 {
		r := registrytest.New()
		writer := newStorage(r, t.TempDir(), quiet)
		put(t, writer, old, files)
		put(t, writer, renewed, files[:written])
		want := old
		if written == len(files) {
			want = renewed
		}
		if !reflect.DeepEqual(get(t, newStorage(r, t.TempDir(), quiet)), want) {
			t.Errorf("after %d files another gateway has the wrong certificate", written)
		}
	}
}

func TestARenewalBetweenTwoReadsMixesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, old := registrytest.New(), newBundle(t)
		writer, reader := newStorage(r, t.TempDir(), quiet), newStorage(r, t.TempDir(), quiet)
		put(t, writer, old, files)
		got := keyring.ReadBundle(func(file string) ([]byte, error) {
			defer put(t, writer, newBundle(t), files)
			return reader.Load(t.Context(), site+file)
		})
		if !reflect.DeepEqual(got, old) {
			t.Error("the reader got parts of two certificates")
		}
	})
}

func TestANewCertificateWaitsForTheColony(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, old, renewed := registrytest.New(), newBundle(t), newBundle(t)
		l := linkTo(r)
		s := newStorage(l.Client, t.TempDir(), quiet)
		put(t, s, old, files)
		l.cut.Store(true)
		put(t, s, renewed, files[:2])
		if s.Store(t.Context(), site+keyring.Metadata, renewed[keyring.Metadata]) == nil {
			t.Fatal("it was stored without the colony")
		}
		l.cut.Store(false)
		must(t, s.Delete(t.Context(), site+keyring.Certificate), s.Delete(t.Context(), site+keyring.Key)) // as certmagic does then
		if !reflect.DeepEqual(get(t, s), old) {
			t.Error("a failed renewal has cost the old certificate")
		}
		l.cut.Store(true)
		time.AfterFunc(time.Minute, func() { l.cut.Store(false) })
		put(t, s, renewed, files)
		if !reflect.DeepEqual(get(t, newStorage(r, t.TempDir(), quiet)), renewed) {
			t.Error("the new certificate is lost")
		}
	})
}

func TestCertificatesAreTakenOverAndServedWithoutTheColony(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, b, dir := registrytest.New(), newBundle(t), t.TempDir()
		own := &certmagic.FileStorage{Path: t.TempDir()}
		put(t, own, b, files)
		first := newStorage(r, t.TempDir(), quiet)
		first.certificates.takeOverFrom(own)
		away := linkTo(r)
		away.cut.Store(true)
		emptied := registrytest.New()
		for _, c := range []struct {
			who string
			certmagic.Storage
		}{
			{"the machine that had it", first}, {"another gateway", newStorage(r, dir, quiet)}, {"that one without the colony", newStorage(away.Client, dir, quiet)},
			{"that one with an older backup", newStorage(emptied, dir, quiet)}, {"a third one there", newStorage(emptied, t.TempDir(), quiet)}, {"the own storage", own},
		} {
			began := time.Now()
			if !reflect.DeepEqual(get(t, c), b) || time.Since(began) > copyDeadline {
				t.Errorf("%s lacks the certificate after %v", c.who, time.Since(began))
			}
		}
	})
}

func TestCleaningRemovesOnlyWhatHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), registrytest.New()
		s, other := newStorage(r, t.TempDir(), quiet), newStorage(r, t.TempDir(), quiet)
		put(t, s, newBundle(t), files)
		for _, expired := range []bool{false, true} {
			get(t, other)
			if expired {
				time.Sleep((rootYears + 1) * 366 * 24 * time.Hour)
			}
			must(t, certmagic.CleanStorage(ctx, s, certmagic.CleanStorageOptions{Logger: zap.NewNop(), ExpiredCerts: true, OCSPStaples: true}))
			other.certificates.prune()
			_, copyErr := os.Stat(filepath.Join(other.certificates.dir, path.Dir(site)))
			_, err := other.Load(ctx, site+keyring.Key)
			left, _ := r.List(ctx, keyring.Prefix+keyring.Certificates)
			if errors.Is(err, fs.ErrNotExist) != expired || (len(left) == 0) != expired || (copyErr != nil) != expired {
				t.Errorf("expired %t: %v, %d entries, copy: %v", expired, err, len(left), copyErr)
			}
		}
	})
}

func TestALockHasOneHolderAndOutlivesNoGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), registrytest.New()
		l := linkTo(r)
		a, b := newLocks(l.Client, quiet), newLocks(r, quiet)
		defer a.close()
		l.cut.Store(true)
		time.AfterFunc(time.Minute, func() { l.cut.Store(false) })
		must(t, a.Lock(ctx, "x")) // certmagic would not try again
		day, cancel := context.WithTimeout(ctx, 24*time.Hour)
		defer cancel()
		if again, _ := a.TryLock(ctx, "x"); again || b.Lock(day, "x") == nil {
			t.Fatal("the lock has two holders")
		}
		if l.puts.Load() > int64(4*24*time.Hour/maxLease) {
			t.Errorf("%d renewals in a day", l.puts.Load())
		}
		l.cut.Store(true)
		died := time.Now()
		must(t, b.Lock(ctx, "x"), b.Unlock(ctx, "x"))
		if took := time.Since(died); took > 90*time.Second {
			t.Errorf("an old lock of a dead gateway was taken after %v", took)
		}
		l.cut.Store(false)
		must(t, a.Unlock(ctx, "x"), a.Lock(ctx, "x"))
		l.cut.Store(true)
		began := time.Now()
		must(t, b.Lock(ctx, "x"))
		if took := time.Since(began); took < minLease || took > minLease+5*time.Second {
			t.Errorf("the lock of a dead gateway was taken after %v", took)
		}
		l.cut.Store(false)
		must(t, a.Unlock(ctx, "x"))
		if granted, _ := a.TryLock(ctx, "x"); granted {
			t.Error("the former holder has released the lock of the next")
		}
		b.close()
		if granted, err := a.TryLock(ctx, "x"); !granted {
			t.Errorf("a gateway that has stopped keeps its lock: %v", err)
		}
	})
}

// It waits for the address records too.
func TestAnOrderWaitsForTheOtherGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := registrytest.New()
		var loaded, recorded atomic.Bool
		s := newStorage(registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			if method != "hosting.machines" {
				return r.Call(ctx, method, params, result)
			}
			late := spec.Report{Allowed: spec.AllowedRoles{Sites: true}}
			machines := []spec.Machine{{Report: late}, {Up: true}, {Up: true, Report: late}}
			if loaded.Load() {
				machines[2].Report.Gateway = &spec.GatewayReport{Sites: []spec.SiteReport{{Name: "example.org:8443"}}, DNS: &spec.DNSReport{}}
			}
			if recorded.Load() {
				machines[2].Report.Gateway.DNS.Names = []spec.DNSName{{Name: "example.org", Addresses: []string{"203.0.113.1"}}}
			}
			raw, _ := json.Marshal(machines)
			return json.Unmarshal(raw, result)
		}}, t.TempDir(), quiet)
		const key, challenge = "acme/ca/challenge_tokens/example.org.json", `{"identifier":{"type":"dns","value":"example.org"}}`
		time.AfterFunc(gatewaysDeadline+5*time.Second, func() { loaded.Store(true) })
		time.AfterFunc(gatewaysDeadline+9*time.Second, func() { recorded.Store(true) })
		for _, want := range []time.Duration{gatewaysDeadline, 9 * time.Second, 0} {
			began := time.Now()
			must(t, s.Store(t.Context(), key, []byte(challenge)))
			if took := time.Since(began); took < want || took > want+retryPause {
				t.Errorf("it waited %v, not %v", took, want)
			}
		}
		if got, err := newStorage(r, t.TempDir(), quiet).Load(t.Context(), key); string(got) != challenge {
			t.Errorf("another gateway reads %q, %v", got, err)
		}
	})
}

// A reload for another site would end the order after the authority has issued the certificate.
func TestAnOrderWaitsForTheLoadOfOtherSites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := registrytest.New()
		must(t, r.Put(t.Context(), registry.Sites+"example.org", []byte("{}")), r.Put(t.Context(), registry.Sites+"example.com", []byte("{}")))
		sites, err := r.List(t.Context(), registry.Sites)
		must(t, err)
		const reload = 7 * time.Second
		began := time.Now()
		s := newStorage(registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			if method != "hosting.machines" {
				return r.Call(ctx, method, params, result)
			}
			if time.Since(began) < time.Second {
				return honeyant.Unavailable // a change of leader ends no wait
			}
			report := &spec.GatewayReport{Sites: []spec.SiteReport{{Name: "example.org", Version: sites[1].Version}}}
			if time.Since(began) >= reload {
				report.Sites = append(report.Sites, spec.SiteReport{Name: "example.com", Version: sites[0].Version, Refused: true})
			}
			*result.(*[]spec.Machine) = []spec.Machine{{Up: true, Report: spec.Report{Allowed: spec.AllowedRoles{Sites: true}, Gateway: report}}}
			return nil
		}}, t.TempDir(), quiet)
		must(t, s.Store(t.Context(), "acme/ca/challenge_tokens/example.org.json", []byte(`{"identifier":{"value":"example.org"}}`)))
		if took := time.Since(began); took < reload || took > reload+retryPause {
			t.Errorf("it waited %v, not %v", took, reload)
		}
	})
}
