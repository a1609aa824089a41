package doors

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/host/socket"
)

const (
	memoryCap     = 150 << 20
	startDeadline = time.Minute
)

// capped is the built gateway with all doors on one directory, in a cgroup of memoryCap.
type capped struct {
	pid               int
	web, static, sftp string // addresses
	key               users.Key
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// newGroup makes a cgroup, of version 1 or 2, and returns the file by which a process enters it.
func newGroup(b *testing.B) string {
	own, err := os.ReadFile("/proc/self/cgroup")
	check(b, err)
	parent, limit := "/sys/fs/cgroup", "memory.max"
	if m := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(own); m != nil {
		parent, limit = "/sys/fs/cgroup/memory"+string(m[1]), "memory.limit_in_bytes"
	}
	dir, err := os.MkdirTemp(parent, "honeyant-doors-")
	check(b, err)
	b.Cleanup(func() { os.Remove(dir) })
	check(b, os.WriteFile(filepath.Join(dir, limit), []byte(strconv.Itoa(memoryCap)), 0))
	return filepath.Join(dir, "cgroup.procs")
}

func startCapped(b *testing.B, top string) *capped {
	program := os.Getenv("HONEYANT_GATEWAY_BIN")
	if program == "" {
		b.Skip("needs the built gateway: make suite NAME=doors-limits")
	}
	dir, g := b.TempDir(), &capped{web: socket.FreeAddressFor(b, "127.0.0.1"), static: socket.FreeAddressFor(b, "127.0.0.1"), sftp: socket.FreeAddressFor(b, "127.0.0.1")}
	var err error
	g.key, err = users.AddS3Key(dir+"/users", "anna", users.Scope{})
	check(b, cmp.Or(err, users.Set(dir+"/users", "anna", "secret")))
	check(b, os.WriteFile(dir+"/Caddyfile", fmt.Appendf(nil, `{
		default_bind 127.0.0.1
		sftp %[1]s {
			listen %[3]s
			users %[2]s/users
		}
	}
	http://%[4]s {
		s3 %[1]s {
			users %[2]s/users
			pass_unsigned
		}
		dav %[1]s {
			users %[2]s/users
		}
	}
	http://%[5]s {
		root * %[1]s
		publish bucket
		file_server
	}`, top, dir, g.sftp, g.web, g.static), 0o600))
	cmd := exec.Command("sh", "-c", `echo $$ >"$0" && exec "$@"`, newGroup(b), program, "run", "--config", dir+"/Caddyfile", "--control", dir+"/control")
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	check(b, cmd.Start())
	b.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	g.pid = cmd.Process.Pid
	for _, address := range []string{g.sftp, g.static, g.web} {
		for end := time.Now().Add(startDeadline); ; time.Sleep(20 * time.Millisecond) {
			if conn, err := net.Dial("tcp", address); err == nil {
				conn.Close()
				break
			} else if time.Now().After(end) {
				b.Fatal(err)
			}
		}
	}
	return g
}

// peak returns the most that the gateway has had resident, its code included.
func (g *capped) peak(b *testing.B) (bytes int) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", g.pid))
	check(b, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	if _, err := fmt.Sscan(rest, &bytes); err != nil {
		b.Fatal("the gateway was killed")
	}
	return bytes << 10
}

// busy returns the processor time of the gateway's threads, which other work does not lengthen.
func (g *capped) busy(b *testing.B) (total time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", g.pid))
	check(b, err)
	for _, name := range threads {
		var spent time.Duration
		text, _ := os.ReadFile(name) // the thread may have ended
		fmt.Sscan(string(text), &spent)
		total += spent
	}
	return total
}

// send makes a request, and returns the beginning of an answer with the status want.
func send(r *http.Request, want int) (string, error) {
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1000))
	if _, rest := io.Copy(io.Discard, resp.Body); cmp.Or(err, rest) != nil || resp.StatusCode != want {
		return "", fmt.Errorf("%s %.60s: %s, %v: %s", r.Method, r.URL, resp.Status, cmp.Or(err, rest), text)
	}
	return string(text), nil
}

func request(method, url, body string) *http.Request {
	r, err := http.NewRequest(method, "http://"+url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	return r
}

func (g *capped) drive(want int, method, name, body string, headers ...string) error {
	r := request(method, g.web+name, body)
	r.SetBasicAuth("anna", "secret")
	r.Header.Set("X-Drive", "1")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	_, err := send(r, want)
	return err
}

func (g *capped) s3(want int, method, name, body string) (string, error) {
	r := request(method, g.web+name, body)
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	key := aws.Credentials{AccessKeyID: g.key.ID, SecretAccessKey: g.key.Secret}
	if err := v4.NewSigner().SignHTTP(r.Context(), key, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()); err != nil {
		return "", err
	}
	return send(r, want)
}

// session calls do with an SFTP client that sends the largest packets, many at a time.
func (g *capped) session(do func(*sftp.Client) error) error {
	conn, err := ssh.Dial("tcp", g.sftp, &ssh.ClientConfig{User: "anna", Auth: []ssh.AuthMethod{ssh.Password("secret")}, HostKeyCallback: ssh.InsecureIgnoreHostKey()})
	if err != nil {
		return err
	}
	defer conn.Close()
	c, err := sftp.NewClient(conn, sftp.MaxPacketUnchecked(255<<10), sftp.UseConcurrentWrites(true))
	if err != nil {
		return err
	}
	return do(c)
}
