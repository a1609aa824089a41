package source

import (
	"os"
	"strings"
	"testing"
)

func TestAMacsProgramIsRefusedBeforeItIsSent(t *testing.T) {
	for head, refused := range map[string]bool{"\xcf\xfa\xed\xfe\x0c": true, "\xca\xfe\xba\xbe": true, "\x7fELF": false, "": false} {
		dir := t.TempDir()
		if err := os.WriteFile(dir+"/api", []byte(head), 0o755); err != nil {
			t.Fatal(err)
		}
		r := Request{Command: []string{"./api"}}
		_, err := r.Pack(t.Context(), dir)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "GOOS=linux") {
			t.Errorf("%q: %v", head, err)
		}
	}
}
