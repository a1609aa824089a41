package compose

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

var mailPorts = spec.Opening{Ports: spec.PortList{"25", "7000-7001"}}

// outerPorts returns the ports of a printed project that other machines reach, and counts the rest.
func outerPorts(t *testing.T, text []byte) string {
	t.Helper()
	project, err := source.ParseCompose(text, nil)
	if err != nil {
		t.Fatal(err)
	}
	var outer []spec.PortRange
	var local int
	for _, p := range project.Entries() {
		if r, _ := p.Outside(); p.IsLocal() {
			local += int(r.Last-r.First) + 1
		} else {
			outer = append(outer, r)
		}
	}
	return fmt.Sprint(spec.JoinPorts(outer), " and ", local)
}

const everyForm = `services:
  mail:
    image: x
    environment: {SECRET: "a$$b"}
    ports: ["25:25", "0.0.0.0:6379:6379", "[::]:6379:6379", "53:53/udp", "5432", "10.0.0.1:81:80", "127.0.0.1:82:80",
      "7000-7001:7000-7001", "8000-8001:8000-8001", {target: 90, published: 91}, {target: 92}]
`

func TestEveryFormOfAPortIsClosedUntilItIsNamed(t *testing.T) {
	closed, err := closeAll([]byte(everyForm), mailPorts)
	if got := outerPorts(t, closed); err != nil || got != "25,7000-7001 and 9" {
		t.Errorf("open and closed are %s: %v\n%s", got, err, closed)
	}
	for _, entry := range []string{"127.0.0.1:53:53/udp", "127.0.0.1::5432/tcp", "127.0.0.1:91:90/tcp"} {
		if !strings.Contains(string(closed), entry) {
			t.Errorf("%s is missing in\n%s", entry, closed)
		}
	}
	if text, err := closeAll([]byte(everyForm), spec.Opening{All: true}); text != nil || err != nil {
		t.Errorf("a bare --open-port gives %s, %v", text, err)
	}
}

func TestComposeRunsAServiceWithClosedPorts(t *testing.T) {
	programs := []string{os.Getenv("HONEYANT_TEST_COMPOSE"), "docker-compose"}
	programs = slices.DeleteFunc(programs, func(name string) bool {
		_, err := exec.LookPath(name)
		return err != nil
	})
	if len(programs) == 0 {
		t.Skip("needs Compose")
	}
	usual, run := closedFile, t.TempDir()
	closedFile = func(dir string) string { return run + "/" + filepath.Base(usual(dir)) }
	defer func() { closedFile = usual }()
	for _, program := range programs {
		dir := filepath.Join(t.TempDir(), "post")
		override := "services: {mail: {ports: ['3306:3306']}, extra: {image: x, profiles: [rare], ports: ['9:9']}}"
		for name, text := range map[string]string{"docker-compose.yml": everyForm, "docker-compose.override.yml": override} {
			_ = os.MkdirAll(dir, 0o700) // the write fails then
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		args := []string{program, "up", "mail", "extra"}
		line, config, err := Parse(dir, args).Closed(t.Context(), mailPorts)
		if err != nil {
			t.Fatal(err)
		}
		line.flags = append(line.flags, "--profile", "rare")
		text, err := line.print(t.Context())
		if got := outerPorts(t, text); err != nil || got != "25,7000-7001 and 10" || !strings.Contains(string(text), "a$$b") {
			t.Errorf("%s: open and closed are %s: %v\n%s", program, got, err, text)
		}
		labels := map[string]string{filesLabel: line.firstFile()}
		if config.Name != "post" || config.Services["extra"] == nil || !Of(dir, args).has(labels) {
			t.Errorf("%s: %v runs the project %s with %v", program, line.Args(), config.Name, config.Services)
		}
	}
}
