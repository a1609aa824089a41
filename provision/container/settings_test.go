package container

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// environ puts the prefix before each setting. They are separated by semicolons.
func environ(settings string) []string {
	return strings.Split("TERM=dumb;"+prefix+strings.ReplaceAll(settings, ";", ";"+prefix), ";")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestBadSettingsAreNamedAndStoreNothing(t *testing.T) {
	const site = "SITE=:8080;MOUNT=/srv/colony;USER=admin;PASSWORD=very-secret-words;"
	token := cluster.NewToken([32]byte{}).String()
	for settings, want := range map[string]string{
		"JION=10.0.0.1":                              "did you mean HONEYANT_JOIN?",
		"KEY_FILE=/run/key":                          "it must be on a volume of the container",
		"KEY_FILE=very-secret-key":                   "HONEYANT_KEY_FILE: give the whole path",
		"GATEWAY_PORT=9000":                          "HONEYANT_GATEWAY_PORT: there is no such setting",
		"JOIN_ADDRESS=10.0.0.1":                      "HONEYANT_JOIN_ADDRESS: there is no such setting",
		"JOIN_TOKEN=" + token + "=":                  "HONEYANT_JOIN_TOKEN: there is no such setting",
		"METRICS_PORT=9100":                          "HONEYANT_METRICS_PORT: there is no such setting",
		"TOKEN=" + token:                             "HONEYANT_JOIN: a token needs",
		"JOIN=10.0.0.1":                              "HONEYANT_TOKEN: ",
		"JOIN=10.0.0.1;TOKEN=" + token[:60]:          "HONEYANT_TOKEN: the join token is not whole",
		"JOIN=10.0.0.1 --token " + token:             "HONEYANT_JOIN: give only the address",
		"JOIN=" + token + ";TOKEN=" + token:          "HONEYANT_JOIN: give only the address",
		"ADVERTISE=nat":                              "HONEYANT_ADVERTISE: the first machine",
		"ADVERTISE=seen":                             "HONEYANT_ADVERTISE: the first machine",
		"ADVERTISE=0.0.0.0":                          "HONEYANT_ADVERTISE: ",
		"LISTEN=:99999":                              "HONEYANT_LISTEN: ",
		"NAME=two words":                             "HONEYANT_NAME: ",
		"MEMORY=1MiB":                                "HONEYANT_MEMORY: 1MiB is too little",
		"CAPACITY=much":                              "HONEYANT_CAPACITY: ",
		"CAPACITY=20":                                "HONEYANT_CAPACITY: ",
		"MOUNT=colony":                               "HONEYANT_MOUNT: ",
		"MOUNT=/":                                    "HONEYANT_MOUNT: ",
		"HOLDER=1":                                   "HONEYANT_HOLDER: ",
		site + "MOUNT=":                              "HONEYANT_MOUNT: S3 and the drive need",
		site + "SITE=example.org/files":              "HONEYANT_SITE: ",
		site + "SITE=https://":                       "HONEYANT_SITE: ",
		site + "USER=a/b":                            "HONEYANT_USER: ",
		site + "PASSWORD=":                           "HONEYANT_PASSWORD: ",
		site + "PASSWORD=very-secret":                "HONEYANT_PASSWORD: ",
		site + "PASSWORD=very-secret:words":          "HONEYANT_PASSWORD: ",
		site + "PASWORD=very-secret-words;MEMORY=1M": "HONEYANT_PASSWORD?\nHONEYANT_MEMORY: ",
	} {
		dir := t.TempDir()
		_, err := Read(dir, environ(settings))
		if !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", settings, err, want)
		} else if strings.Contains(err.Error(), "very-secret") || strings.Contains(err.Error(), token[5:30]) {
			t.Errorf("%s: the error has the secret: %v", settings, err)
		}
		if stored, _ := os.ReadDir(dir); len(stored) > 0 {
			t.Errorf("%s: stored %v", settings, stored)
		}
	}
}

func TestOtherVariablesOfTheProjectPass(t *testing.T) {
	_, err := Read(t.TempDir(), environ("DIR=/d;DOCKER=off;IMAGE=yes;GATEWAY_DIR=/g;VERSION=1;SITE=;JOIN="))
	must(t, err)
}

func TestVariablesOfKubernetesServicesPass(t *testing.T) {
	_, err := Read(t.TempDir(), environ("SERVICE_HOST=10.0.0.1;SERVICE_PORT_WEB=80;PORT=tcp://10.0.0.1:80;S3_PORT_80_TCP_ADDR=10.0.0.1"))
	must(t, err)
}

func TestEachStartAppliesTheSettings(t *testing.T) {
	dir := t.TempDir()
	start := func(settings string) *config.Config {
		t.Helper()
		s, err := Read(dir, environ(settings))
		must(t, err)
		if !s.Member() {
			must(t, Enter(t.Context(), s, slog.New(slog.DiscardHandler)))
		}
		must(t, s.Apply())
		c, err := config.Load(dir)
		must(t, err)
		return c
	}
	const site = "SITE=:8080;MOUNT=/srv/colony/;USER=admin;"
	c := start(site + "PASSWORD=first-password;MEMORY=96MiB;CAPACITY=1GiB;ZONE=home;LISTEN=" + socket.FreeAddressFor(t, "127.0.0.1"))
	if c.Memory != 96<<20 || c.Stores[0].Capacity != 1<<30 || len(c.Mounts) != 1 || c.Mounts[0].Path != "/srv/colony" {
		t.Errorf("at first: %+v", c)
	}
	// The store stays, so that it can hand its data over.
	c = start(site + "PASSWORD=second-password;MEMORY=auto;CAPACITY=0;JOIN=10.0.0.1;TOKEN=expired;COPIES=3")
	if c.Memory != 0 || len(c.Stores) != 1 || c.Stores[0].Capacity != config.NoCapacity || c.Zone != "home" {
		t.Errorf("then: %+v", c)
	}
	logins := filepath.Join(dir, gatewayDir, "gateway-users")
	key, err := users.Open(logins).S3Key("admin")
	must(t, err)
	if text, _ := os.ReadFile(logins); key.Secret != "second-password" || strings.Contains(string(text), "first-password") {
		t.Errorf("the users:\n%s", text)
	}
}
