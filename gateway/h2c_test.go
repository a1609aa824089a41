package gateway_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/gateway/server"
)

func TestAnOriginOfTheCommandLineMaySpeakH2C(t *testing.T) {
	origin := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Proto) }))
	origin.Config.Protocols = new(http.Protocols)
	origin.Config.Protocols.SetUnencryptedHTTP2(true)
	origin.Start()
	defer origin.Close()
	source := server.Source{Site: []string{"ADDR"}, To: []string{"h2c://" + origin.Listener.Addr().String()}}
	check(t, source.Validate())
	text, err := source.Text()
	check(t, err)
	site := "http://" + load(t, strings.Replace(string(text), `"ADDR"`, "ADDR", 1))
	if status, body, _ := client(t, "GET", site+"/", ""); status != http.StatusOK || body != "HTTP/2.0" {
		t.Errorf("%d %q", status, body)
	}
}
