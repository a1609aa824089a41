package volumes

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestNames(t *testing.T) {
	for _, name := range []string{"db", "App_data-1.2", strings.Repeat("a", 255)} {
		if err := CheckName(name); err != nil {
			t.Error(err)
		}
	}
	for _, name := range []string{"", "v", "..", "../etc", "a/b", ".trash", "-o", "_a", "a b", "a\n", "dätä", strings.Repeat("a", 256)} {
		if err := CheckName(name); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "begin with a letter") {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestOptions(t *testing.T) {
	got, err := ParseOptions(map[string]string{"size": "10GB", "copies": "3", "shared": "True"})
	if want := (Options{Size: 10e9, Copies: 3, Shared: true}); err != nil || got != want || got.Check() != nil {
		t.Errorf("%+v, %v", got, err)
	}
	for given, want := range map[string]string{
		"sise=1GB": "did you mean size?", "type=nfs": "use size, copies or shared", "size=big": "such as 10GB", "size=-1": "such as 10GB",
		"size=0.5": "as in 0.5GiB", "size=10": "it means 10 bytes",
		"size=2000TB": "below 1PiB", "copies=0": "1 to 8", "copies=9": "1 to 8", "shared=": "shared=true", "shared=maybe": "shared=true",
	} {
		key, value, _ := strings.Cut(given, "=")
		if _, err := ParseOptions(map[string]string{key: value}); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", given, err, want)
		}
	}
	if _, err := ParseOptions(map[string]string{"copies": "x", "zone": "a"}); err == nil || !strings.Contains(err.Error(), `want 1 to 8; unknown option "zone"`) {
		t.Errorf("two faults: %v", err)
	}
}
