package source

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func directory(t *testing.T, files ...string) string {
	dir := t.TempDir()
	for file := range slices.Chunk(files, 2) {
		if err := os.WriteFile(filepath.Join(dir, file[0]), []byte(file[1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func publishedPort(dir string, env map[string]string, asked int) (int, []string, error) {
	p, err := SkimCompose(dir, env)
	if err != nil {
		return 0, nil, err
	}
	port, others, err := p.PublishedPort("shop", asked)
	var outer []string
	for _, other := range others {
		if r, _ := other.Outside(); !other.IsLocal() {
			outer = append(outer, r.String())
		}
	}
	return port, outer, err
}

func TestALargeComposeFileIsRefusedUnread(t *testing.T) {
	dir := directory(t, "compose.yaml", strings.Repeat("[", MaxComposeBytes+1))
	if _, err := new(Request).Pack(t.Context(), dir); err == nil || !strings.Contains(err.Error(), "1 MiB") {
		t.Error(err)
	}
}

func TestTheStandardNamesAreFound(t *testing.T) {
	if file := FindCompose(directory(t, "other.yaml", "")); file != "" {
		t.Errorf("found %s", file)
	}
	dir := directory(t, "docker-compose.yml", "services: {a: {}}", "compose.override.yaml", "services: {a: {ports: [81:80]}}")
	port, _, err := publishedPort(dir, nil, 0)
	if file := FindCompose(dir); file != "docker-compose.yml" || port != 81 || err != nil {
		t.Errorf("%s has the port %d: %v", file, port, err)
	}
}

func TestTheSiteGetsTheObviousPort(t *testing.T) {
	env := map[string]string{"PORT": "8123", "EMPTY": ""}
	const spare = "22586 []"
	for _, c := range []struct {
		services string
		asked    int
		want     string
	}{
		{`{git: {ports: ["3000:3000", "222:22"]}, db: {ports: ["127.0.0.1:5432:5432"]}}`, 0, "3000 [222]"},
		{`{a: {ports: ["${PORT}:80", "53:53/udp", "7000-7002:7000-7002"]}}`, 0, "8123 [53 7000-7002]"},
		{`{a: {ports: ["81:80", "82:80", "81:80/udp"]}, db: {ports: ["5432", "127.0.0.1::6379"]}}`, 0, "81 [81 5432]"},
		{`{a: {ports: ["81:80"]}, db: {ports: ["127.0.0.1:5432:5432", {target: 5432, published: 5433}]}}`, 0, "81 [5433]"},
		{`{a: {ports: ["[::1]:${EMPTY:-9000}:80"]}}`, 0, "9000 []"},
		{`{a: {ports: [{target: 80, published: "${UNSET-9001}"}]}}`, 0, "9001 []"},
		{`{a: {ports: ["81:8080", "9090:9090"]}, debug: {profiles: [x], ports: ["82:80"]}}`, 0, "81 [9090]"},
		{`{a: {ports: [1880]}}`, 0, "1880 []"},
		{`{a: {expose: [3000]}, db: {expose: ["5432"]}}`, 0, "3000 []"},
		{`{a: {ports: ["80:80", "443:443"]}}`, 0, spare},
		{`{a: {expose: [80]}}`, 80, spare},
		{`{a: {ports: ["8080:80"]}}`, 80, "8080 []"},
		{`{a: {ports: ["3000:3000"]}}`, 3001, "3001 []"},
		{`{a: {ports: ["2283:2283"]}, console: {ports: ["8080:8080"]}}`, 0, "2283 of a, 8080 of console. Choose the site's with --port"},
		{`{a: {ports: ["2283:2283"]}, console: {ports: ["8080:8080"]}}`, 2283, "2283 [8080]"},
		{`{a: {ports: ["80:80"]}, console: {ports: ["8080:8080"]}}`, 80, spare[:5] + " [8080]"},
		{`{a: {network_mode: host}}`, 0, "with --port"},
		{`{a: {network_mode: host}, b: {ports: ["81:80"]}}`, 8000, "8000 [81]"},
		{`{a: {image: x}}`, 0, "expose:"},
		{`[`, 0, "cannot read compose.yaml"},
	} {
		port, open, err := publishedPort(directory(t, "compose.yaml", "services: "+c.services), env, c.asked)
		got := fmt.Sprint(port, open)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, --port %d: %s, want %s", c.services, c.asked, got, c.want)
		}
	}
}

func TestWhatAFileDoesWithVariables(t *testing.T) {
	for file, want := range map[string]bool{".env": true, "[a.env, ./.env]": true, "[{path: .env, required: false}]": true, "sub/.env": false, "": false} {
		p, err := ParseCompose([]byte("x-all: &all {env_file: "+file+"}\nservices: {a: {<<: *all}}"), nil)
		if err != nil || p.NamesEnvFile() != want {
			t.Errorf("env_file %s: not %v: %v", file, want, err)
		}
	}
	p, err := ParseCompose([]byte(`services: {a: {image: "x:$TAG", ports: ["${PORT:-1}:2"], environment: {A: "${KEY}"}}}`), nil)
	if got := p.Settings(); err != nil || !slices.Equal(got, []string{"TAG", "PORT"}) {
		t.Errorf("%q, %v", got, err)
	}
}
