package supervisor

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/hosting/compose"
)

func TestAProjectInPlaceKeepsTheFilesThatAPersonHasAdded(t *testing.T) {
	if _, err := exec.LookPath("docker-compose"); err != nil {
		t.Skip("needs docker-compose")
	}
	s := &Service{Dir: t.TempDir()}
	for name, text := range map[string]string{
		"compose.yaml":          `services: {db: {image: postgres, env_file: [.env, more.env], environment: {PASSWORD: "${SECRET}"}}}`,
		"compose.override.yaml": `services: {db: {volumes: ["./real:/data"]}}`,
		".env":                  "SECRET=by-hand\nMODE=of-the-file\n",
		"more.env":              "MORE=beside-it\n",
	} {
		check(t, os.WriteFile(s.Dir+"/"+name, []byte(text), 0o600))
	}
	for _, reader := range []string{starting, checking} {
		p, err := readApp(t.Context(), s, compose.App{Name: "shop", AllVariables: true, InPlace: true, Env: map[string]string{"MODE": "of-the-colony"}}, reader)
		check(t, err)
		for _, want := range []string{"PASSWORD: by-hand", "of-the-file", "beside-it", s.Dir + "/real"} {
			if !strings.Contains(string(p.text), want) {
				t.Errorf("the %s lacks %s:\n%s", reader, want, p.text)
			}
		}
	}
}
