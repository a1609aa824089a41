package daemon

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant/gateway"
	"github.com/honeyant/honeyant/internal/host/freeport"
	"github.com/honeyant/honeyant/internal/hosting"
)

func TestOnlyPrivateFilesThatVisitorsGetAreReported(t *testing.T) {
	registerWithoutSockets()
	dir, address := t.TempDir(), freeport.For(t, "127.0.0.1")
	err := os.CopyFS(dir, fstest.MapFS{"index.html": {}, "a b?.sql": {}, "closed/a.sql": {}, ".env": {}, ".git/config": {}, ".ssh/id": {}, "out": {Data: []byte("PGDMP")}})
	if err != nil {
		t.Fatal(err)
	}
	site := Addition{Site: []string{"http://" + address}, Root: dir, SiteOptions: hosting.SiteOptions{SPA: true, Caddy: []string{"respond /closed/* 403"}}}
	text, err := Source(site).Text()
	if err != nil {
		t.Fatal(err)
	}
	file := t.TempDir() + "/Caddyfile"
	options := "{\nadmin off\npersist_config off\ndefault_bind 127.0.0.1\nlog {\noutput discard\n}\nstorage file_system " + t.TempDir() + "\n}\n"
	if err := os.WriteFile(file, append([]byte(options), text...), 0o600); err != nil {
		t.Fatal(err)
	}
	config, _, err := Source{File: file}.read()
	if err == nil {
		config, err = gateway.Complete(config)
	}
	if err == nil {
		err = caddy.Load(config, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer caddy.Stop()
	m, watched := &monitor{wake: make(chan struct{}, 1)}, target{id: "a", add: site, host: "127.0.0.1", address: address}
	m.private.servedBy(t.Context(), watched, m)
	<-m.wake
	if got := m.private.servedBy(t.Context(), watched, m); !slices.Equal(got, []string{"a b?.sql", "out", ".ssh/"}) {
		t.Errorf("it reports %q", got)
	}
	watched.add.Private = hosting.PublishPrivate
	if got := m.private.servedBy(t.Context(), watched, m); got != nil {
		t.Errorf("it reports %q, which are published on purpose", got)
	}
}
