package compose

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestAMigrationReplacesALeftoverAndKeepsItsVariablesOffTheLine(t *testing.T) {
	requests := make(chan string, 2)
	serveEngine(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- fmt.Sprint(r.Method, " ", r.URL, " ", string(body))
	})
	m := Migration{App: "shop", Image: "next", Beside: "live", Env: []string{"KEY=a\nb"}, Command: []string{"migrate", "up"}}
	line, err := m.Create(t.Context())
	if err != nil || strings.Join(line, " ") != "docker start --attach honeyant-shop_migration" {
		t.Fatal(line, err)
	}
	if got := <-requests; got != "DELETE /containers/honeyant-shop_migration?force=1 " {
		t.Error(got)
	}
	created := <-requests
	for _, want := range []string{`"Env":["KEY=a\nb"]`, `"Entrypoint":["migrate","up"]`, `"VolumesFrom":["live"]`, `"honeyant-shop_default"`} {
		if !strings.Contains(created, want) {
			t.Errorf("no %s in %s", want, created)
		}
	}
}
