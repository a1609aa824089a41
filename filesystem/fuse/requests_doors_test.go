// These tests count what one file costs a mount when it passes through each of the gateway's doors.

package fuse_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sftpclient "github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/s3"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/sftp"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/drive/web"
	"github.com/honeyant/honeyant/drive/webdav"
)

var doorContent = strings.Repeat("honey ", 600)

// doorsOf is a client of each door of one directory.
type doorsOf struct {
	*testing.T
	top     string
	dav     *webdav.Dir
	objects *s3.Server
	key     users.Key
	session *sftpclient.Client
}

func openDoors(t *testing.T, top string) *doorsOf {
	succeed(t, os.Mkdir(top, 0o755))
	logins := t.TempDir() + "/users"
	key, err := users.AddS3Key(logins, "anna", users.Scope{})
	succeed(t, err)
	text, err := sftp.NewHostKey()
	succeed(t, err)
	sshKey, err := ssh.ParsePrivateKey(text)
	succeed(t, err)
	_, err = users.AddSSHKey(logins, "anna", ssh.MarshalAuthorizedKey(sshKey.PublicKey()))
	succeed(t, err)
	c := &doorsOf{T: t, top: top, dav: webdav.New(top), key: key}
	c.objects = s3.New(c.dav.Files(), users.Open(logins))

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	succeed(t, err)
	t.Cleanup(func() { listener.Close() })
	go sftp.New(c.dav.Files(), users.Open(logins), sshKey, slog.New(slog.DiscardHandler)).Serve(listener)
	login := &ssh.ClientConfig{User: "anna", Auth: []ssh.AuthMethod{ssh.PublicKeys(sshKey)}, HostKeyCallback: ssh.FixedHostKey(sshKey.PublicKey())}
	conn, err := ssh.Dial("tcp", listener.Addr().String(), login)
	succeed(t, err)
	t.Cleanup(func() { conn.Close() })
	c.session, err = sftpclient.NewClient(conn)
	succeed(t, err)
	return c
}

type doorHandler func(http.ResponseWriter, *http.Request) error

// send uploads doorContent, or expects it from a GET.
func (c *doorsOf) send(handle doorHandler, method, path string, headers ...string) http.Header {
	c.Helper()
	body := doorContent
	if method == http.MethodGet || method == http.MethodDelete {
		body = ""
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, "https://example.org/"+path, strings.NewReader(body))
	r.RequestURI = "/" + path
	r.Header.Set("Content-Length", fmt.Sprint(len(body)))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if err := handle(w, r); err != nil || w.Code >= 300 || method == http.MethodGet && w.Body.String() != doorContent {
		c.Fatalf("%s %s: %v, %d, %.200s", method, path, err, w.Code, w.Body)
	}
	return w.Header()
}

func (c *doorsOf) webDAV(w http.ResponseWriter, r *http.Request) error {
	return c.dav.Serve(w, r, "", nil)
}

func (c *doorsOf) s3(w http.ResponseWriter, r *http.Request) error {
	const payload = "UNSIGNED-PAYLOAD"
	r.Header.Set("X-Amz-Content-Sha256", payload)
	login := aws.Credentials{AccessKeyID: c.key.ID, SecretAccessKey: c.key.Secret}
	succeed(c.T, signer.NewSigner().SignHTTP(r.Context(), login, r, payload, "s3", "here", time.Now()))
	_, err := c.objects.Serve(w, r)
	return err
}

func (c *doorsOf) page(w http.ResponseWriter, r *http.Request) error {
	return web.Serve(w, r, c.dav, web.Visit{User: "anna", Writable: true})
}

// static makes the calls of the gateway's file server.
func (c *doorsOf) static(w http.ResponseWriter, r *http.Request) error {
	site := &access.Site{Context: r.Context(), Root: c.top}
	defer site.Close()
	opened, err := site.Open(c.top + r.URL.Path)
	if err != nil {
		return err
	}
	defer opened.Close()
	info, err := door.Stat(opened.(*os.File))
	if err == nil {
		served.Send(w, r, opened.(*os.File), info)
	}
	return err
}

func (c *doorsOf) putBySFTP(name string) {
	f, err := c.session.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	succeed(c.T, err)
	_, err = f.Write([]byte(doorContent))
	succeed(c.T, err, f.Close())
}

func (c *doorsOf) getBySFTP(name string) {
	f, err := c.session.Open(name)
	succeed(c.T, err)
	var got strings.Builder
	_, err = f.WriteTo(&got)
	if succeed(c.T, err, f.Close()); got.String() != doorContent {
		c.Fatalf("%s has %.200s", name, &got)
	}
}

// atLeader counts the operations that the leader has got. A flush of the journal is one.
func (d *daemon) atLeader() (asked int) {
	var local int
	if _, err := fmt.Sscan(d.ask("local"), &local, &asked); err != nil {
		d.t.Fatal(err)
	}
	return asked
}

// The limits leave room for a slow host, on which the kernel's cache ends between two files.
func TestRequestsOfTheDoors(t *testing.T) {
	const files = 50
	d := serve(t, 1)
	c := openDoors(t, d.paths[0]+"/files")
	by := func(handle doorHandler, method string) func(string) {
		return func(name string) { c.send(handle, method, name) }
	}
	byPage := func(name string) {
		c.send(c.page, "POST", fmt.Sprint(name, "?drive=upload&time=0&offset=0&size=", len(doorContent)), "X-Drive", "1")
	}
	for _, row := range []struct {
		name, dir       string
		move            func(name string)
		requests, syncs int
		atLeader        int
	}{
		{"WebDAV upload", "dav", by(c.webDAV, "PUT"), 16, 1, 1},
		{"WebDAV download", "dav", by(c.webDAV, "GET"), 9, 0, 0},
		{"S3 upload", "pot/keys", by(c.s3, "PUT"), 20, 1, 1},
		{"S3 download", "pot/keys", by(c.s3, "GET"), 12, 0, 0},
		{"S3 delete", "pot/keys", by(c.s3, "DELETE"), 14, 1, 1},
		{"SFTP upload", "sftp", c.putBySFTP, 11, 1, 1},
		{"SFTP download", "sftp", c.getBySFTP, 10, 0, 0},
		{"the page's upload", "page", byPage, 18, 1, 1},
		{"a static page", "page", by(c.static, "GET"), 8, 0, 0},
	} {
		top, _, _ := strings.Cut(row.dir, "/") // S3 makes the rest
		succeed(t, os.MkdirAll(c.top+"/"+top, 0o755))
		row.move(row.dir + "/first.html")
		before := d.atLeader()
		requests := d.requests(func() {
			for i := range files {
				row.move(fmt.Sprintf("%s/%d.html", row.dir, i))
			}
		})
		atLeader, all := d.atLeader()-before, 0
		for _, n := range requests {
			all += n
		}
		t.Logf("%s: %.1f requests and %.1f at the leader a file: %v", row.name, float64(all)/files, float64(atLeader)/files, requests)
		if all > row.requests*files || requests["FSYNC"]+requests["FSYNCDIR"] != row.syncs*files {
			t.Errorf("%s: want at most %d requests a file, and %d syncs", row.name, row.requests, row.syncs)
		}
		// A change that has not reached the leader would not survive a power cut.
		if atLeader/files > row.atLeader || row.syncs > 0 && atLeader < files {
			t.Errorf("%s: want %d at the leader a file", row.name, row.atLeader)
		}
	}
}

// Requests that share commits also prune each other's directories.
func TestParallelPutsAndDeletionsLeaveNothing(t *testing.T) {
	d := serve(t, 2)
	c := openDoors(t, d.paths[0]+"/files")
	succeed(t, os.Mkdir(c.top+"/pot", 0o755))
	var clients sync.WaitGroup
	for client := range 4 {
		clients.Go(func() {
			key := fmt.Sprint("pot/a/b/", client)
			for range 5 {
				for _, method := range []string{"PUT", "GET", "DELETE", "DELETE"} {
					c.send(c.s3, method, key)
				}
			}
		})
	}
	clients.Wait()
	if left, err := os.ReadDir(d.paths[1] + "/files/pot"); err != nil || len(left) > 0 {
		t.Errorf("the bucket has %v: %v", left, err)
	}
}

// A client takes the ETag of its upload for its next condition, perhaps at another gateway.
func TestAnUploadsETagHoldsOnEachMount(t *testing.T) {
	d := serve(t, 2)
	here := openDoors(t, d.paths[0]+"/files")
	there := &doorsOf{T: t, dav: webdav.New(d.paths[1] + "/files")}
	for range 2 { // the second upload replaces a file that the other machine has read
		tag := here.send(here.webDAV, "PUT", "a").Get("ETag")
		if seen := there.send(there.webDAV, "GET", "a").Get("ETag"); seen != tag {
			t.Errorf("the upload has %s, the download %s", tag, seen)
		}
		there.send(there.webDAV, "PUT", "a", "If-Match", tag)
	}
}

// The rename of a plain upload does not wait for the leader, and must still keep what the file had.
func TestAnUploadKeepsTheAttributesOfItsFile(t *testing.T) {
	d := serve(t, 2)
	c := openDoors(t, d.paths[0]+"/files")
	here, there := c.top+"/a", d.paths[1]+"/files/a"
	succeed(t, os.WriteFile(here, []byte("old"), 0o640), os.Link(here, here+".link"))
	succeed(t, os.Chown(here, 1234, 5678), unix.Setxattr(here, "user.colour", []byte("gold"), 0))
	c.send(c.webDAV, "PUT", "a")

	var st unix.Stat_t
	colour := make([]byte, len("gold"))
	_, err := unix.Getxattr(there, "user.colour", colour)
	succeed(t, err, unix.Stat(there, &st))
	if st.Mode&0o7777 != 0o640 || st.Uid != 1234 || st.Gid != 5678 || string(colour) != "gold" {
		t.Errorf("mode %o, owner %d:%d, colour %q", st.Mode, st.Uid, st.Gid, colour)
	}
	for name, want := range map[string]string{there: doorContent, there + ".link": "old"} {
		if got, err := os.ReadFile(name); err != nil || string(got) != want {
			t.Errorf("%s has %.20q: %v", name, got, err)
		}
	}
}

// The kernel has the directory's attributes, and must not let a request pass with them.
func TestADoorNoticesASilentDaemon(t *testing.T) {
	d := serve(t, 1, notCalm)
	succeed(t, os.Mkdir(d.paths[0]+"/files", 0o755))
	dir := served.New(d.paths[0] + "/files")
	_, err := dir.Look(t.Context())
	succeed(t, err, d.cmd.Process.Signal(syscall.SIGSTOP))
	defer d.cmd.Process.Signal(syscall.SIGCONT)
	succeed(t, unix.Waitid(unix.P_PID, d.cmd.Process.Pid, new(unix.Siginfo), unix.WSTOPPED, nil))
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if view, err := dir.View(ctx, access.Visitor{}); err == nil {
		view.Close()
		t.Error("a request has entered")
	}
}
