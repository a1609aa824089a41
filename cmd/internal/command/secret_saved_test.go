package command

import (
	"os"
	"testing"
)

func TestSecretsAsPeopleSaveThem(t *testing.T) {
	file := t.TempDir() + "/secret"
	for text, want := range map[string]string{
		"key": "key", "\ufeffkey\r\n": "key", "\r\n \nkey\nmore": "key", "\rkey\rmore\r": "key",
		"\xff\xfek\x00e\x00y\x00\r\x00\n\x00": "key", "\xfe\xff\x00k\x00e\x00y": "key",
		"k\x00e\x00y\x00": "", "\ufeff\n": "",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := Secret("@" + file); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}
