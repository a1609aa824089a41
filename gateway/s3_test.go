package gateway_test

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

func TestAnS3DownloadEndsWithItsKey(t *testing.T) {
	h := newHouse(t, "", "")
	check(t, os.Truncate(h.top+"/team/plan", 1<<40))
	r, err := http.NewRequest("GET", "http://"+h.drive+"/team/plan", nil)
	check(t, err)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	check(t, v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: anna, SecretAccessKey: "secret"}, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
	resp, err := http.DefaultClient.Do(r)
	check(t, err)
	defer resp.Body.Close()
	_, err = users.RemoveKey(h.users, anna, anna)
	check(t, err)
	late := time.AfterFunc(30*time.Second, func() { resp.Body.Close() })
	for err == nil {
		_, err = io.CopyN(io.Discard, resp.Body, 256<<10)
		time.Sleep(time.Millisecond)
	}
	if !late.Stop() || resp.StatusCode != http.StatusOK {
		t.Errorf("the download went on: %s", resp.Status)
	}
}

// An upload stands for the objects, since a test cannot set their ctime back.
func TestARunningGatewayAppliesLifecycleRules(t *testing.T) {
	h := newHouse(t, "", "")
	upload := h.top + "/team/" + access.Uploads + "/" + strings.Repeat("0", 16) + strings.Repeat("A", 26)
	check(t, os.MkdirAll(upload, 0o700))
	check(t, os.WriteFile(upload+"/upload.json", []byte(`{"key":"plan","began":"2014-01-15T10:30:00Z"}`), 0o600))
	const rules = "<LifecycleConfiguration><Rule><Prefix>pl</Prefix><Status>Enabled</Status>" +
		"<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>"
	r, err := http.NewRequest("PUT", "http://"+h.drive+"/team?lifecycle", strings.NewReader(rules))
	check(t, err)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	check(t, v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: anna, SecretAccessKey: "secret"}, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
	resp, err := http.DefaultClient.Do(r)
	check(t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		t.Fatal(resp.Status)
	}
	until(t, "the upload ends", time.Minute, func() bool { _, err := os.Stat(upload); return os.IsNotExist(err) })
}
