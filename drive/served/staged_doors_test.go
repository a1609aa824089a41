package served_test

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sftpclient "github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/collecting"
	"github.com/honeyant/honeyant/drive/s3"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/sftp"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/drive/webdav"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// client uses all doors of one directory. After a refusal it sends nothing more.
type client struct {
	top     string
	dir     *webdav.Dir
	users   string
	key     users.Key
	refusal error
}

func (c *client) send(door func(http.ResponseWriter, *http.Request) error, line, body string, headers ...string) string {
	if c.refusal != nil {
		return ""
	}
	method, url, _ := strings.Cut(line, " ")
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, "https://example.org"+url, strings.NewReader(body))
	r.RequestURI = url
	r.Header.Set("X-Drive", "1")
	r.Header.Set("Content-Length", fmt.Sprint(len(body)))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	err := door(w, r)
	if err != nil || w.Code >= 300 || strings.Contains(w.Body.String(), "<Error") {
		c.refusal = fmt.Errorf("%s: %d %s, %v", line, w.Code, w.Body, err)
	}
	return cmp.Or(w.Body.String(), w.Header().Get("ETag"))
}

func (c *client) webDAV(w http.ResponseWriter, r *http.Request) error {
	return c.dir.Serve(w, r, "", nil)
}

func (c *client) page(w http.ResponseWriter, r *http.Request) error {
	return web.Serve(w, r, c.dir, web.Visit{User: "anna", Writable: true})
}

func (c *client) s3(w http.ResponseWriter, r *http.Request) error {
	const payload = "UNSIGNED-PAYLOAD"
	r.Header.Set("X-Amz-Content-Sha256", payload)
	must(0, signer.NewSigner().SignHTTP(r.Context(), aws.Credentials{AccessKeyID: c.key.ID, SecretAccessKey: c.key.Secret}, r, payload, "s3", "here", time.Now()))
	_, err := s3.New(c.dir.Files(), users.Open(c.users)).Serve(w, r)
	return err
}

func (c *client) sftp(name, content string) {
	key := must(ssh.ParsePrivateKey(must(sftp.NewHostKey())))
	must(users.AddSSHKey(c.users, "anna", ssh.MarshalAuthorizedKey(key.PublicKey())))
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	go sftp.New(c.dir.Files(), users.Open(c.users), key, slog.New(slog.DiscardHandler)).Serve(listener)
	login := &ssh.ClientConfig{User: "anna", Auth: []ssh.AuthMethod{ssh.PublicKeys(key)}, HostKeyCallback: ssh.FixedHostKey(key.PublicKey())}
	conn := must(ssh.Dial("tcp", listener.Addr().String(), login))
	defer conn.Close()
	f := must(must(sftpclient.NewClient(conn)).Create(name))
	must(f.Write([]byte(content)))
	c.refusal = f.Close()
}

func (c *client) link(w http.ResponseWriter, r *http.Request) error {
	top := must(c.dir.Files().View(r.Context(), access.Visitor{}))
	defer top.Close()
	folder := must(top.Sub("pot"))
	defer folder.Close()
	link := collecting.Link{ID: "id", Expires: time.Unix(1<<32, 0), Size: 100, Files: 10, Mount: c.top}
	return collecting.Serve(w, r, link, folder, c.dir.Files().Work(r), r.URL.Path[1:])
}

func between(before, after, text string) string {
	return append(regexp.MustCompile(before+"(.*?)"+after).FindStringSubmatch(text), "", "")[1]
}

func (c *client) delete(name string) (version string) {
	return between(`"id":"`, `"`, c.send(c.page, "POST "+name+"?drive=delete", ""))
}

const (
	whole   = "?drive=upload&time=0&offset=0&size=3"
	half    = "?drive=upload&time=0&offset=0&size=6"
	partial = "pot/" + access.TempPrefix + "*"
	trashed = access.OldTrash + "/*/item"
)

// ways begin with "old" in pot/a. want has patterns of paths.
var ways = []struct {
	name   string
	colony bool
	want   tree
	store  func(*client)
}{
	{"WebDAV", false, tree{"pot/a": "new"}, func(c *client) { c.send(c.webDAV, "PUT /pot/a", "new") }},
	{"WebDAV in one commit", true, tree{"pot/a": "new"}, func(c *client) { c.send(c.webDAV, "PUT /pot/a", "new") }},
	{"WebDAV with a condition", true, tree{"pot/b": "new"}, func(c *client) { c.send(c.webDAV, "PUT /pot/b", "new", "If-None-Match", "*") }},
	{"WebDAV into a new folder", false, tree{"pot/d/b": "new"}, func(c *client) {
		c.send(c.webDAV, "MKCOL /pot/d", "")
		c.send(c.webDAV, "PUT /pot/d/b", "new")
	}},
	{"WebDAV by a move", false, tree{"pot/a": "new"}, func(c *client) {
		c.send(c.webDAV, "PUT /b", "new")
		c.send(c.webDAV, "MOVE /b", "", "Destination", "/pot/a")
	}},
	{"WebDAV by a copy", false, tree{"pan/a": "old"}, func(c *client) { c.send(c.webDAV, "COPY /pot", "", "Destination", "/pan") }},
	{"page", false, tree{"pot/d/b": "new"}, func(c *client) { c.send(c.page, "POST /pot/d/b"+whole, "new") }},
	{"page in one commit", true, tree{"pot/d/b": "new"}, func(c *client) { c.send(c.page, "POST /pot/d/b"+whole, "new") }},
	{"page, resumed", true, tree{"pot/b": "new"}, func(c *client) {
		c.send(c.page, "POST /pot/b"+whole, "")
		c.send(c.page, "POST /pot/b"+whole, "new")
	}},
	{"page, a piece", false, tree{partial: "new"}, func(c *client) { c.send(c.page, "POST /pot/b"+half, "new") }},
	{"page, replacing", false, tree{"pot/a": "new", trashed: "old"}, func(c *client) { c.send(c.page, "POST /pot/a"+whole+"&replace", "new") }},
	{"page, keeping both", false, tree{"pot/a": "old", "pot/a (2)": "new"}, func(c *client) { c.send(c.page, "POST /pot/a"+whole+"&keep", "new") }},
	{"S3", false, tree{"pot/d/b": "new"}, func(c *client) { c.send(c.s3, "PUT /pot/d/b", "new") }},
	{"S3 in one commit", true, tree{"pot/a": "new"}, func(c *client) { c.send(c.s3, "PUT /pot/a", "new") }},
	{"S3 with a condition", true, tree{"pot/b": "new"}, func(c *client) { c.send(c.s3, "PUT /pot/b", "new", "If-None-Match", "*") }},
	{"S3 in parts", false, tree{"pot/a": "new"}, func(c *client) {
		id := between("<UploadId>", "<", c.send(c.s3, "POST /pot/a?uploads=", ""))
		etag := c.send(c.s3, "PUT /pot/a?partNumber=1&uploadId="+id, "new")
		c.send(c.s3, "POST /pot/a?uploadId="+id, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>")
	}},
	// SFTP writes in place, so its path is a pattern: the file may be partial until it is closed.
	{"SFTP", false, tree{"pot/[b]": "new"}, func(c *client) { c.sftp("pot/b", "new") }},
	{"link", false, tree{"pot/a": "old", "pot/a (2)": "new"}, func(c *client) { c.send(c.link, "PUT /a", "new") }},
	{"link, a piece", false, tree{partial: "new"}, func(c *client) { c.send(c.link, "POST /"+strings.Repeat("x", 22)+"/b"+half, "new") }},
	{"restore of a file", false, tree{"pot/a": "old", trashed: "new"}, func(c *client) {
		version := c.delete("/pot/a")
		c.send(c.webDAV, "PUT /pot/a", "new")
		c.send(c.page, "POST /pot/a?drive=revert&version="+version, "")
	}},
	{"restore of a folder", false, tree{"pot/a": "old"}, func(c *client) { c.send(c.page, "POST /pot?drive=revert&version="+c.delete("/pot"), "") }},
}

func newClient(disk *forgetful, logins string, key users.Key) *client {
	must(0, os.Mkdir(disk.mount+"/pot", 0o755))
	must(0, os.WriteFile(disk.mount+"/pot/a", []byte("old"), 0o644))
	return &client{top: disk.mount, dir: webdav.New(disk.mount), users: logins, key: key}
}

func (t tree) has(pattern, content string) bool {
	for name := range t {
		if must(path.Match(pattern, name)) && t[name] == content {
			return true
		}
	}
	return false
}

// Each way runs with each of its syncs failing, and then with none.
func TestAPowerCutTakesNothingThatADoorHasAcknowledged(t *testing.T) {
	logins := t.TempDir() + "/users"
	key := must(users.AddS3Key(logins, "anna", users.Scope{}))
	for _, way := range ways {
		t.Run(way.name, func(t *testing.T) {
			for failing := 1; ; failing++ {
				disk := mountForgetful(t, way.colony)
				c := newClient(disk, logins, key)
				disk.settle(failing)
				way.store(c)
				now, earlier, failed := disk.cut()
				for name, want := range way.want {
					if c.refusal == nil && !now.has(name, want) {
						t.Errorf("sync %d fails: %s was acknowledged, but a power cut leaves %q", failing, name, now)
					}
					for _, left := range append(earlier, now) {
						if got, there := left[name]; there && got != "old" && got != "new" {
							t.Errorf("sync %d fails: a power cut can leave %s with %q", failing, name, got)
						}
					}
				}
				if !failed {
					if c.refusal != nil {
						t.Error(c.refusal)
					}
					return
				}
			}
		})
	}
}

// A failed MOVE brings back what it has overwritten, which must not remove what has moved there.
func TestAMoveWhoseSyncFailsKeepsItsFiles(t *testing.T) {
	disk := mountForgetful(t, false)
	c := newClient(disk, "", users.Key{})
	c.send(c.webDAV, "MKCOL /pan", "")
	disk.settle(1)
	c.send(c.webDAV, "MOVE /pot", "", "Destination", "/pan")
	got, err := os.ReadFile(disk.mount + "/pan/a")
	if c.refusal == nil || string(got) != "old" {
		t.Errorf("after %v: %q, %v", c.refusal, got, err)
	}
}

func TestACancelledUploadDoesNotPublishItsSuccessor(t *testing.T) {
	view := must(webdav.New(t.TempDir()).Files().View(t.Context(), access.Visitor{}))
	defer view.Close()
	const temp = access.TempPrefix + "x"
	first := must(served.ResumeStaged(view, temp, os.O_WRONLY|os.O_CREATE, 0o600))
	defer first.Close()
	must(0, view.Staging().Remove(temp))
	second := must(served.ResumeStaged(view, temp, os.O_WRONLY|os.O_CREATE, 0o600))
	defer second.Close()
	err := first.Publish(func(w served.StoreWhole) error { return w.Add("a") })
	if names := must(view.Names(".")); err != served.ErrBusy || len(names) > 0 {
		t.Errorf("%v; the folder has %q", err, names)
	}
}

func TestASuffixFitsIntoAName(t *testing.T) {
	long := strings.Repeat("蜜", 82)
	for name, want := range map[string]string{"d.x/a.txt": "d.x/a (2).txt", "d/.rc": "d/.rc (2)", "\xff": "\xff (2)", "d/" + long + "蜜.jpeg": "d/" + long + " (2).jpeg"} {
		if got := served.WithSuffix(name, "2"); got != want {
			t.Errorf("%q became %q", name, got)
		}
	}
}
