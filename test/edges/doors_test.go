package edges

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/seedtest"
	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	user, password = "anna", "secret"

	caddyfile = `{
		default_bind 127.0.0.1
		sftp %[1]s {
			listen %[3]s
			users %[2]s
		}
	}
	http://%[4]s {
		s3 %[1]s {
			users %[2]s
			pass_unsigned
		}
		dav %[1]s {
			users %[2]s
		}
	}`
)

// doors is a gateway that serves the writer's mount.
type doors struct {
	process *localcluster.Process
	web     string
	key     users.Key
	conn    *ssh.Client
	files   *sftp.Client
}

func openDoors(c *colony, program string) *doors {
	d := &doors{web: socket.FreeAddressFor(c.t, "127.0.0.1")}
	dir, sshAddress := c.t.TempDir(), socket.FreeAddressFor(c.t, "127.0.0.1")
	var err error
	d.key, err = users.AddS3Key(dir+"/users", user, users.Scope{})
	c.Must(err)
	c.Must(users.Set(dir+"/users", user, password))
	c.Must(os.WriteFile(dir+"/Caddyfile", fmt.Appendf(nil, caddyfile, c.writer.Mount, dir+"/users", sshAddress, d.web), 0o600))
	cmd := exec.Command(program, "run", "--config", dir+"/Caddyfile", "--control", dir+"/control")
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	d.process = c.writer.Spawn(cmd, c.writer.Log)
	c.await("the gateway", func() error {
		conn, err := net.Dial("tcp", d.web)
		if err != nil {
			return err
		}
		conn.Close()
		d.conn, err = ssh.Dial("tcp", sshAddress, &ssh.ClientConfig{User: user, Auth: []ssh.AuthMethod{ssh.Password(password)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()})
		return err
	})
	d.files, err = sftp.NewClient(d.conn)
	c.Must(err)
	return d
}

func (d *doors) close() {
	d.conn.Close()
	d.process.Signal(syscall.SIGKILL)
	d.process.Exited(patience)
}

// A door puts, gets or deletes the file at a path of the volume.
type door func(method, at, body string) (answer string, err error)

func (d *doors) dav(method, at, body string) (string, error) {
	r, err := http.NewRequest(method, "http://"+d.web+httpbinding.EscapePath(at, false), strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.SetBasicAuth(user, password)
	return send(r)
}

func (d *doors) s3(method, at, body string) (string, error) {
	return d.signed(method, httpbinding.EscapePath(at, false), body, http.Header{})
}

func (d *doors) signed(method, target, body string, header http.Header) (string, error) {
	const payload = "UNSIGNED-PAYLOAD"
	r, err := http.NewRequest(method, "http://"+d.web+target, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Header = header
	r.Header.Set("X-Amz-Content-Sha256", payload)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	key := aws.Credentials{AccessKeyID: d.key.ID, SecretAccessKey: d.key.Secret}
	if err := signer.SignHTTP(r.Context(), key, r, payload, "s3", "us-east-1", time.Now()); err != nil {
		return "", err
	}
	return send(r)
}

func send(r *http.Request) (string, error) {
	resp, err := (&http.Client{Timeout: patience}).Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		err = fmt.Errorf("%s: %s: %.300q", r.Method, resp.Status, text)
	}
	if resp.StatusCode/100 == 4 {
		err = refusal{err}
	}
	return string(text), err
}

func (d *doors) sftp(method, at, body string) (string, error) {
	if method == http.MethodDelete {
		return "", d.files.Remove(at)
	}
	flags := os.O_RDONLY
	if method == http.MethodPut {
		flags = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	}
	f, err := d.files.OpenFile(at, flags)
	if err != nil {
		return "", refusal{err}
	}
	var text []byte
	if method == http.MethodPut {
		_, err = io.WriteString(f, body)
	} else {
		text, err = io.ReadAll(f)
	}
	return string(text), errors.Join(err, f.Close())
}

// pass writes a file through a door, replaces, reads and deletes it, and takes it out of the trash.
func (c *colony) pass(through door, below func(top string) string) error {
	s := &sample{top: c.newDir()}
	s.file = s.top + "/" + below(s.top)
	c.Must(reach(c.at(s.file), true, func(string) error { return nil }))
	for _, content := range []string{"first", "second"} {
		if _, err := through(http.MethodPut, s.file, content); err != nil {
			return err
		}
	}
	if got, err := through(http.MethodGet, s.file, ""); got != "second" {
		return fmt.Errorf("read %.20q, %v", got, err)
	}
	if err := c.remember(s); err != nil {
		return err
	}
	if _, err := through(http.MethodDelete, s.file, ""); err != nil {
		return err
	}
	if err := c.do("trash", "restore", c.at(s.file)); err != nil {
		return err
	}
	return c.holds(s.file, tree{"": s.want[strings.TrimPrefix(s.file, s.top)]})
}

// ofBytes completes a path to n bytes. The doors do not count the first slash.
func (c *colony) ofBytes(alphabet seedtest.OddAlphabet, n int) func(string) string {
	return func(top string) string { return alphabet.Path(c.chance, n-len(top)) }
}

func ofLevels(n int) func(string) string {
	return func(string) string { return path.Clean(strings.Repeat("d/", n-1)) }
}

func (c *colony) davPath(n int) error   { return c.pass(c.doors.dav, c.ofBytes(seedtest.OddText, n)) }
func (c *colony) davDepth(n int) error  { return c.pass(c.doors.dav, ofLevels(n)) }
func (c *colony) sftpPath(n int) error  { return c.pass(c.doors.sftp, c.ofBytes(seedtest.OddBytes, n)) }
func (c *colony) sftpDepth(n int) error { return c.pass(c.doors.sftp, ofLevels(n)) }

func (c *colony) davName(n int) error {
	return c.pass(c.doors.dav, func(string) string { return seedtest.OddText.Name(c.chance, n) })
}

func (c *colony) s3Key(n int) error {
	return c.pass(c.doors.s3, func(string) string { return seedtest.OddText.Path(c.chance, n) })
}

func (c *colony) s3Name(n int) error {
	return c.pass(c.doors.s3, func(string) string { return seedtest.OddText.Name(c.chance, n) })
}

func (c *colony) passWithHeader(name, value string) error {
	through := func(method, at, body string) (string, error) {
		header := http.Header{}
		if method == http.MethodPut {
			header.Set(name, value)
		}
		return c.doors.signed(method, at, body, header)
	}
	return c.pass(through, ofLevels(2))
}

func (c *colony) s3Headers(n int) error {
	const name = "X-Amz-Meta-Note"
	return c.passWithHeader(name, strings.Repeat("v", n-len(`{"":""}`+name)))
}

func (c *colony) s3Tags(n int) error {
	var tags []string
	for i := range n {
		tags = append(tags, fmt.Sprintf("%0128d=%0256d", i, i))
	}
	return c.passWithHeader("X-Amz-Tagging", strings.Join(tags, "&"))
}

func (c *colony) s3Part(n int) error {
	key := c.newDir() + "/parts"
	begun, err := c.doors.signed(http.MethodPost, key+"?uploads", "", http.Header{})
	if err != nil {
		return err
	}
	id := regexp.MustCompile(`<UploadId>(\w+)`).FindStringSubmatch(begun)[1]
	_, err = c.doors.signed(http.MethodPut, fmt.Sprintf("%s?partNumber=%d&uploadId=%s", key, n, id), "part", http.Header{})
	return err
}

func (c *colony) s3Rules(n int) error {
	var rules strings.Builder
	for i := range n {
		fmt.Fprintf(&rules, "<Rule><ID>%d</ID><Prefix>%[1]d/</Prefix><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>", i)
	}
	body := "<LifecycleConfiguration>" + rules.String() + "</LifecycleConfiguration>"
	_, err := c.doors.signed(http.MethodPut, c.newDir()+"?lifecycle", body, http.Header{})
	return err
}
