package container

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/bootstrap"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

func TestATaintDecidesOnlyForAMachineWithoutAStore(t *testing.T) {
	var tainted atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, map[bool]string{true: `{"spec": {"taints": [{"key": "spot", "effect": "NoSchedule"}]}}`, false: "{}"}[tainted.Load()])
	}))
	defer server.Close()
	t.Setenv(prefix+"CAPACITY", "")
	for _, c := range []struct {
		member, stores, tainted bool
		want                    string
	}{
		{false, true, false, "map[CAPACITY:auto]"},
		{false, true, true, "map[CAPACITY:0 ZONE:laptop]"},
		{true, true, true, "map[]"},
		{true, false, true, "map[CAPACITY:0 ZONE:laptop]"},
		{true, false, false, "map[CAPACITY:auto]"},
	} {
		tainted.Store(c.tainted)
		api := &kubeapi.API{URL: server.URL, HTTP: server.Client(), TokenFile: os.DevNull}
		p := &Pod{Daemon: bootstrap.Daemon{API: api, Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}, Stop: func(error) {}}
		cfg, err := config.Load(p.Dir)
		if err == nil && !c.stores {
			cfg.Stores, cfg.Zone = []config.Store{}, "laptop"
			err = config.Write(p.Dir, cfg)
		}
		settings := map[string]string{}
		if err == nil {
			err = p.chooseRole(t.Context(), "web", c.member, settings)
		}
		if err != nil || fmt.Sprint(settings) != c.want {
			t.Errorf("%+v: %v, %v", c, settings, err)
		}
		cfg, _ = config.Load(p.Dir)
		if !c.tainted && cfg.Zone != "" {
			t.Errorf("%+v: it stays in the zone %s", c, cfg.Zone)
		}
	}
}
