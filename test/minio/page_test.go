package minio

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestThePageMovesABucket(t *testing.T) {
	p := start(t)
	t.Setenv("AWS_ACCESS_KEY_ID", accessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", secretKey)
	here := strings.NewReplacer("minio.example.org:9000", p.minio.address, "https://s3.example.org", "http://"+p.honeyant.address)
	run := func(script string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "bash", "-e", "-o", "pipefail", "-c", here.Replace(script))
		cmd.Dir = p.dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	send := func(s *server, lines ...string) (last answer) {
		t.Helper()
		for _, line := range lines {
			last = s.ask(line)
			if last["status"][0] != '2' {
				t.Fatalf("%s: %v", line, last)
			}
		}
		return last
	}
	_, section, _ := strings.Cut(string(must(os.ReadFile(page))), "\n## Coming from MinIO\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 4 {
		t.Fatalf("%s has %d blocks of commands", page, len(blocks))
	}
	const typed = " | Content-Type: image/jpeg"
	send(p.minio, "PUT /photos", "PUT /photos/www/cat.jpg"+typed+" | Cache-Control: max-age=60 | X-Amz-Meta-Colour: gold | X-Amz-Tagging: a=1 < purr",
		"PUT /photos/film"+typed+" < $5MiB$5MiB$5MiB$5MiB", "PUT /photos/%E5%86%99%20%2B/a"+typed+" < honey", "PUT /photos/empty"+typed,
		"PUT /photos/changed"+typed+" < old", "PUT /photos/deleted < old")
	run(blocks[0][1])
	run("mc anonymous set download old/photos/www; mc ilm rule add --prefix logs/ --expire-days 30 old/photos")
	send(p.minio, "PUT /photos/changed"+typed+" < new", "PUT /photos/added"+typed+" < new", "DELETE /photos/deleted")
	time.Sleep(time.Second) // a copy made within the same second looks older to mc diff
	for _, block := range blocks[1:] {
		run(block[1])
	}

	if out := run("mc diff old/photos new/photos"); out != "" {
		t.Errorf("mc diff: %s", out)
	}
	for _, line := range []string{"GET /photos?list-type=2", "GET /photos?lifecycle", "GET /photos/www/cat.jpg | anonymous", "GET /photos/www/cat.jpg?tagging",
		"GET /photos/film", "GET /photos/%E5%86%99%20%2B/a", "GET /photos/empty", "GET /photos/changed", "GET /photos/added"} {
		theirs, ours := send(p.minio, line), send(p.honeyant, line)
		for field, value := range theirs {
			if kept.MatchString(field) && ours[field] != value {
				t.Errorf("%s: %s is %q, and was %q", line, field, ours[field], value)
			}
		}
	}
	send(p.honeyant, "OPTIONS /photos/new | anonymous | Origin: https://app.example.org | Access-Control-Request-Method: PUT")
	if text := string(must(os.ReadFile(filepath.Join(p.mount, "photos/www/cat.jpg")))); text != "purr" {
		t.Errorf("the mount has %q", text)
	}
}

var kept = regexp.MustCompile(`^(body|header (Content-Type|Cache-Control|X-Amz-Meta-.*)|element .*/(Key|Value|Size|Days|Prefix))$`)
