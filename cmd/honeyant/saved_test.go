//go:build linux && !desk

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/cloud/cloudtest"
)

// eachSaving runs a test for each way in which people save a text. save returns the file's path.
func eachSaving(t *testing.T, test func(t *testing.T, save func(name, text string) string)) {
	wide := func(order unicode.Endianness) func(string) string {
		return func(text string) string {
			text, _ = unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
			return text
		}
	}
	for way, encode := range map[string]func(string) string{
		"plain":           func(text string) string { return text },
		"byte-order mark": func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") },
		"CR":              func(text string) string { return strings.ReplaceAll(text, "\n", "\r") },
		"UTF-16LE":        wide(unicode.LittleEndian),
		"UTF-16BE":        wide(unicode.BigEndian),
	} {
		t.Run(way, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("HOME", alone(t))
			test(t, func(name, text string) string {
				name = filepath.Join(dir, name)
				if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(name, []byte(encode(text)), 0o600); err != nil {
					t.Fatal(err)
				}
				return name
			})
		})
	}
}

// A token that is understood gets as far as the network, where nobody answers.
func TestJoinReadsATokenAsItWasSaved(t *testing.T) {
	token, nobody := cluster.NewToken([32]byte{1}).String(), socket.FreeAddressFor(t, "127.0.0.1")
	join := func(t *testing.T, value string, want int) {
		t.Helper()
		if _, code := output(t, "join", nobody, "--token", value, "--listen", socket.FreeAddressFor(t, "127.0.0.1"), "--advertise", "127.0.0.1:1"); code != want {
			t.Errorf("exit code %d, want %d", code, want)
		}
	}
	eachSaving(t, func(t *testing.T, save func(name, text string) string) {
		for text, want := range map[string]int{token: command.Unreachable, token[:40]: command.Refused} {
			f, err := os.Open(save("token", text+"\n"))
			if err != nil {
				t.Fatal(err)
			}
			was := os.Stdin
			os.Stdin = f
			join(t, "-", want)
			os.Stdin = was
			f.Close()
		}
	})
	alone(t)
	join(t, "\ufeff"+token+"\r", command.Unreachable)
}

// signsWith runs vm create against a provider that refuses all, and looks at who it claims to be.
func signsWith(t *testing.T, variable, provider string, want ...string) {
	t.Helper()
	var said sync.Map
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		said.Store(r.Header.Get("Authorization")+";", nil)
		http.Error(w, "{}", http.StatusForbidden)
	}))
	defer s.Close()
	t.Setenv(variable, s.URL+"/")
	output(t, "vm", "create", "--provider", provider, "--yes")
	got := ""
	for header := range said.Range {
		got += header.(string)
	}
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Errorf("%s heard %q, want %q", provider, got, part)
		}
	}
}

func TestVMsReadCredentialsAsTheyWereSaved(t *testing.T) {
	eachSaving(t, func(t *testing.T, save func(name, text string) string) {
		cloudtest.Lightsail(t) // keeps the SDK from all other sources
		for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_REGION", "AWS_DEFAULT_REGION"} {
			t.Setenv(name, "")
		}
		t.Setenv("AWS_SHARED_CREDENTIALS_FILE", save("credentials", "[default]\naws_access_key_id = AKIDSAVED\naws_secret_access_key = secret\n"))
		t.Setenv("AWS_CONFIG_FILE", save("config", "[default]\nregion = eu-west-2\n"))
		signsWith(t, "AWS_ENDPOINT_URL", "lightsail", "Credential=AKIDSAVED/", "/eu-west-2/")
		t.Setenv("XDG_CONFIG_HOME", filepath.Dir(filepath.Dir(save("doctl/config.yaml", "access-token: saved\ncontext: default\n"))))
		signsWith(t, "DIGITALOCEAN_API_URL", "digitalocean", "Bearer saved;")
	})
	t.Setenv("HOME", alone(t))
	cloudtest.Lightsail(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "\ufeffAKIDSAVED\r")
	signsWith(t, "AWS_ENDPOINT_URL", "lightsail", "Credential=AKIDSAVED/")
	t.Setenv("DIGITALOCEAN_ACCESS_TOKEN", "\ufeffsaved\r")
	signsWith(t, "DIGITALOCEAN_API_URL", "digitalocean", "Bearer saved;")
	if got, err := command.Secret("env:DIGITALOCEAN_ACCESS_TOKEN"); got != "saved" {
		t.Errorf("%q, %v", got, err)
	}
}
