//go:build linux && !desk

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCredentialsThatExpire(t *testing.T) {
	const keys = "aws_access_key_id = id\naws_secret_access_key = s3cr3t\n"
	file := filepath.Join(t.TempDir(), "config")
	for key, value := range map[string]string{"EC2_METADATA_DISABLED": "true", "CONFIG_FILE": file, "SHARED_CREDENTIALS_FILE": file + ".none",
		"PROFILE": "", "ACCESS_KEY_ID": "", "SECRET_ACCESS_KEY": "", "SESSION_TOKEN": ""} {
		t.Setenv("AWS_"+key, value)
	}
	for want, profile := range map[string]string{
		"session token":      keys + "aws_session_token = s3cr3t",
		"role_arn":           keys + "role_arn = arn:aws:iam::1:role/r\nsource_profile = default",
		"single sign-on":     "sso_start_url = http://127.0.0.1\nsso_region = r\nsso_account_id = 1\nsso_role_name = r",
		"credential_process": "credential_process = false",
	} {
		if err := os.WriteFile(file, []byte("[default]\n"+profile+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		f := s3Flags{endpoint: "http://127.0.0.1"}
		if _, _, err := f.resolve(t.Context(), "s3://bucket"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("%s: %v", want, err)
		}
		f.transient = true
		if _, got, err := f.resolve(t.Context(), "s3://bucket"); (err == nil && got.SessionToken != "") != (want == "session token") {
			t.Errorf("%s, for one command: %v", want, err)
		}
	}
}
