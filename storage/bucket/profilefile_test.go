package bucket

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestProfilesAsWindowsSavesThem(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", dir+"/credentials")
	t.Setenv("AWS_CONFIG_FILE", dir+"/config")
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_DEFAULT_REGION", "")
	for name, save := range map[string]func(string) string{
		"byte-order mark": func(s string) string { return "\ufeff" + s },
		"UTF-16":          func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
		"CR":              func(s string) string { return strings.ReplaceAll(s, "\n", "") },
	} {
		err := errors.Join(
			os.WriteFile(dir+"/credentials", []byte(save("[default]\r\naws_access_key_id = id\r\naws_secret_access_key = secret\r\n")), 0o600),
			os.WriteFile(dir+"/config", []byte(save("[default]\r\nregion = north\r\n")), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if p, err := LoadProfile(t.Context(), "default"); err != nil || p.Credentials.AccessKey != "id" || p.Credentials.SecretKey != "secret" || p.Region != "north" {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
}
