package noderestore

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/setup"
)

func TestARestoreOverwritesNothingAndListsTheRest(t *testing.T) {
	etc := t.TempDir()
	users := filepath.Join(etc, "gateway-users")
	if err := os.WriteFile(users, []byte("otto"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := &Restorer{Places: setup.Dirs{Gateway: etc}, Copies: t.TempDir(),
		Setup: setup.Setup{Files: map[string][]byte{
			setup.Users: []byte("anna"), setup.Sites: []byte(`[{"site":["a.example"],"dav":"/srv/colony/$x"}]`),
			setup.Exports: []byte(`[{"protocol":"nfs","path":"/srv/colony/a b","name":"/a b","to":["10.0.0.0/24"],"listen":"192.0.2.1:2050","read_only":true},
				{"protocol":"nfs","path":"/srv/colony/taken","name":"/taken"}]`),
		}},
		Call: func(_ context.Context, method string, _, result any) error {
			if method != "export.ls" {
				return errors.New("refused")
			}
			*result.(*[]api.ExportStatus) = []api.ExportStatus{{Export: api.Export{Protocol: "nfs", Path: "/mnt/taken", Name: "/taken"}}}
			return nil
		},
		Gateway: func(context.Context, ...string) (string, error) {
			t.Error("a site was added for other users")
			return "", nil
		},
	}
	if err := r.Run(t.Context()); err != nil || len(r.Missing) != 4 || len(r.Restored) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	for i, want := range []string{
		"refused; honeyant export '/srv/colony/a b' --listen=:2050 --read-only --to=10.0.0.0/24", "in another way; honeyant export /srv/colony/taken",
		"gateway/gateway-users", "honeyant gateway add --restored '--dav=/srv/colony/$x' --site=a.example",
	} {
		if got := r.Missing[i].What + "; " + r.Missing[i].Command; !strings.HasSuffix(got, want) {
			t.Errorf("%s\nlacks %s", got, want)
		}
	}
	if text, err := os.ReadFile(users); string(text) != "otto" {
		t.Errorf("the users are %q: %v", text, err)
	}
}

func TestAMergedUsersFileBringsTheSitesBack(t *testing.T) {
	for there, merged := range map[string]bool{
		"otto:x\r\nanna reads:/a\r\nanna:y": true,
		"otto:x\nanna:y\n":                  false, // anna would reach everything
		"anna:z\nanna reads:/a\n":           false, // another anna
	} {
		etc, added := t.TempDir(), false
		if err := os.WriteFile(filepath.Join(etc, "gateway-users"), []byte(there), 0o600); err != nil {
			t.Fatal(err)
		}
		files := map[string][]byte{setup.Users: []byte("anna:y\n\nanna reads:/a\n"), setup.Sites: []byte(`[{"site":["a.example"]}]`)}
		r := &Restorer{Places: setup.Dirs{Gateway: etc}, Copies: t.TempDir(), Setup: setup.Setup{Files: files},
			Call: func(context.Context, string, any, any) error { return nil },
			Gateway: func(context.Context, ...string) (string, error) {
				added = true
				return "", nil
			},
		}
		if err := r.Run(t.Context()); err != nil || added != merged || merged && len(r.Missing) > 0 {
			t.Errorf("%q: added %v, missing %v, %v", there, added, r.Missing, err)
		}
	}
}

func TestAContainerTakesTheUsersBesideItsOwnLogin(t *testing.T) {
	const own, others = "admin:new\nadmin s3:admin:new\n", "admin s3:HA1:secret\nanna:y\nanna reads:/a\n"
	for there, want := range map[string]string{own: own + others, own + "otto:x\n": own + "otto:x\n"} {
		etc := t.TempDir()
		users := filepath.Join(etc, "gateway-users")
		if err := errors.Join(os.WriteFile(users, []byte(there), 0o600), os.WriteFile(filepath.Join(etc, "Caddyfile"), []byte(generated+"\n:81"), 0o600)); err != nil {
			t.Fatal(err)
		}
		files := map[string][]byte{setup.Users: []byte("admin:old\nadmin s3:admin:old\n" + others), setup.Caddyfile: []byte(generated + "\n:80")}
		r := &Restorer{Places: setup.Dirs{Gateway: etc}, Copies: t.TempDir(), Setup: setup.Setup{Files: files}, Image: true, Login: "admin",
			Call: func(context.Context, string, any, any) error { return nil }}
		for range 2 {
			err := r.Run(t.Context())
			got, _ := os.ReadFile(users)
			if err != nil || string(got) != want || len(r.Again) > 0 || (len(r.Missing) == 0) != (there == own) {
				t.Errorf("%q has become %q: %v, %v, %v", there, got, r.Missing, r.Again, err)
			}
		}
	}
}

func TestAContainerLeavesServicesAndSambaToAHost(t *testing.T) {
	files := map[string][]byte{setup.Services + "db.service": []byte("[Unit]"), setup.Exports: []byte(`[{"protocol":"smb","path":"/srv/colony"}]`)}
	r := &Restorer{Copies: t.TempDir(), Setup: setup.Setup{Files: files}, Image: true, Call: func(context.Context, string, any, any) error { return nil }}
	if err := r.Run(t.Context()); err != nil || len(r.Missing) != 2 || len(r.Again)+len(r.Restored) > 0 {
		t.Errorf("%+v, %v", r, err)
	}
}
