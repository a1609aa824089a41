package gateway

import (
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/users"
)

func TestAUsersFileThatIsNoTextStopsNoStart(t *testing.T) {
	var said strings.Builder
	m := davModule{Users: t.TempDir() + "/users", log: slog.New(slog.NewTextHandler(&said, nil))}
	if err := os.WriteFile(m.Users, []byte("a\x00:\x00h\x00\n\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := m.checkUsers(); err != nil || !strings.Contains(said.String(), "save it with the encoding UTF-8") {
		t.Errorf("%v, and the log has: %s", err, &said)
	}
	if err := users.Set(m.Users, "otto", "a long password"); err == nil {
		t.Error("a command has rewritten the file")
	}
}
