// This file has the clients of TestSpeedOfInterfaces. Each compares the bytes that it downloads.

package systemd_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
	"golang.org/x/sync/errgroup"

	"github.com/honeyant/honeyant/internal/wait"
)

// eachFile returns the work of calling do for the files of a set, several at a time.
func eachFile(do func(name string, content []byte) error) func(fileSet) error {
	return func(s fileSet) error {
		group, failed := errgroup.WithContext(context.Background())
		group.SetLimit(clients)
		for i := 0; i < s.count && failed.Err() == nil; i++ {
			group.Go(func() error {
				content, err := os.ReadFile(filepath.Join(s.dir, s.file(i)))
				if err != nil {
					return err
				}
				return do(s.file(i), content)
			})
		}
		return group.Wait()
	}
}

// inDirs returns the work of making a set's directories, and then its files.
func inDirs(mkdir func(name string) error, put func(name string, content []byte) error) func(fileSet) error {
	return func(s fileSet) error {
		for _, dir := range s.dirs() {
			if err := mkdir(dir); err != nil {
				return err
			}
		}
		return eachFile(put)(s)
	}
}

func expectBytes(name string, got, want []byte, err error) error {
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("%s has other bytes: %.100q", name, got)
	}
	return err
}

// expectConcatenated checks that a file consists of the files of a set, in any order.
func expectConcatenated(file string, s fileSet) error {
	all, err := os.ReadFile(file)
	if err != nil || len(all) != s.count*s.size {
		return cmp.Or(err, fmt.Errorf("got %d bytes, want %d", len(all), s.count*s.size))
	}
	got := map[string]bool{}
	for content := range slices.Chunk(all, s.size) {
		got[string(content)] = true
	}
	return eachFile(func(name string, content []byte) error {
		if !got[string(content)] {
			return fmt.Errorf("the download lacks the bytes of %s", name)
		}
		return nil
	})(s)
}

// webClient speaks HTTP/1.1 over TLS, and keeps its connections.
type webClient struct {
	machine *benchMachine
	client  http.Client
	host    string
	prepare func(*http.Request) error // adds a login; may be nil
}

func (m *benchMachine) web(host string, port int) *webClient {
	transport := &http.Transport{
		DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return m.dial(ctx, port) },
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true},
		DisableCompression:  true,
		MaxIdleConnsPerHost: clients,
	}
	m.t.Cleanup(transport.CloseIdleConnections)
	return &webClient{machine: m, client: http.Client{Transport: transport, Timeout: stepLimit}, host: host}
}

func (c *webClient) ask(method, path string, body []byte) ([]byte, error) {
	r, err := http.NewRequest(method, "https://"+c.host+path, bytes.NewReader(body))
	if err == nil && c.prepare != nil {
		err = c.prepare(r)
	}
	if err != nil {
		return nil, err
	}
	if method == "PROPFIND" {
		r.Header.Set("Depth", "1")
	}
	answer, err := c.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	got := bytes.NewBuffer(make([]byte, 0, max(answer.ContentLength, 0)+bytes.MinRead))
	if _, err = got.ReadFrom(answer.Body); err == nil && answer.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %.500s", method, path, answer.Status, got)
	}
	return got.Bytes(), err
}

func (c *webClient) send(method, path string, body []byte) error {
	_, err := c.ask(method, path, body)
	return err
}

// await waits until a path answers, since a new site has no certificate at first.
func (c *webClient) await(path string) {
	var err error
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
		if err = c.send("GET", path, nil); err == nil {
			return
		}
	}
	c.machine.t.Errorf("%s at %s: %v", c.host, c.machine.address, err)
}

func (c *webClient) put(name string, content []byte) error { return c.send("PUT", "/"+name, content) }

func (c *webClient) download(beforeName string) func(fileSet) error {
	return eachFile(func(name string, content []byte) error {
		got, err := c.ask("GET", beforeName+name, nil)
		return expectBytes(name, got, content, err)
	})
}

func (c *webClient) list(method, query string) func(fileSet) error {
	return c.listAt(method, func(dir string) string { return "/" + dir + "/" + query })
}

// listAt lists each directory of a set, which must have its last file.
func (c *webClient) listAt(method string, address func(dir string) string) func(fileSet) error {
	return func(s fileSet) error {
		for i := 0; i < s.count; i += filesPerDir {
			dir, last := path.Split(s.file(min(i+filesPerDir, s.count) - 1))
			got, err := c.ask(method, address(path.Clean(dir)), nil)
			if err != nil || !bytes.Contains(got, []byte(last)) {
				return cmp.Or(err, fmt.Errorf("the list of %s lacks %s", dir, last))
			}
		}
		return nil
	}
}

func (c *webClient) davSteps() []benchStep {
	c.await("/")
	mkdir := func(name string) error { return c.send("MKCOL", "/"+name, nil) }
	return []benchStep{timed("upload", inDirs(mkdir, c.put)), timed("download", c.download("/")), timed("list", c.list("PROPFIND", "")).forSmall()}
}

// s3Steps makes a bucket of each set.
func (c *webClient) s3Steps(key aws.Credentials) []benchStep {
	const payload = "UNSIGNED-PAYLOAD"
	signs := signer.NewSigner()
	c.prepare = func(r *http.Request) error {
		r.Header.Set("X-Amz-Content-Sha256", payload)
		return signs.SignHTTP(r.Context(), key, r, payload, "s3", "us-east-1", time.Now())
	}
	c.await("/")
	makeBucket := func(s fileSet) error { return c.put(s.name, nil) }
	list := c.listAt("GET", func(dir string) string {
		return "/" + path.Dir(dir) + "?list-type=2&prefix=" + path.Base(dir) + "%2F"
	})
	remove := eachFile(func(name string, _ []byte) error { return c.send("DELETE", "/"+name, nil) })
	return []benchStep{
		timed("upload", eachFile(c.put)).after(makeBucket), timed("download", c.download("/")),
		timed("list", list).forSmall(), timed("delete", remove).forSmall(),
	}
}

// sftpLogin is the way to an SFTP server.
type sftpLogin struct {
	machine     *benchMachine
	port        int
	user        string
	auth        ssh.AuthMethod
	top         string
	asksForSync bool // as sftp's `put -f` does
}

func (l sftpLogin) connect() *sftp.Client {
	t := l.machine.t
	conn, err := l.machine.dial(t.Context(), l.port)
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	config := &ssh.ClientConfig{User: l.user, Auth: []ssh.AuthMethod{l.auth}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	secure, channels, requests, err := ssh.NewClientConn(conn, l.machine.address, config)
	check(t, err)
	session, err := sftp.NewClient(ssh.NewClient(secure, channels, requests), sftp.UseConcurrentWrites(true))
	check(t, err)
	return session
}

// steps gives each transfer a session, as rclone does.
func (l sftpLogin) steps() []benchStep {
	idle := make(chan *sftp.Client, clients)
	for range clients {
		idle <- l.connect()
	}
	mkdir := func(name string) error {
		session := <-idle
		defer func() { idle <- session }()
		return session.Mkdir(path.Join(l.top, name))
	}
	withFile := func(name string, flags int, use func(*sftp.File) error) error {
		session := <-idle
		defer func() { idle <- session }()
		f, err := session.OpenFile(path.Join(l.top, name), flags)
		if err != nil {
			return err
		}
		return errors.Join(use(f), f.Close())
	}
	put := func(name string, content []byte) error {
		return withFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, func(f *sftp.File) error {
			if _, err := f.Write(content); err != nil || !l.asksForSync {
				return err
			}
			return f.Sync()
		})
	}
	get := func(name string, content []byte) error {
		return withFile(name, os.O_RDONLY, func(f *sftp.File) error {
			got := make([]byte, len(content))
			_, err := io.ReadFull(f, got)
			return expectBytes(name, got, content, err)
		})
	}
	return []benchStep{timed("upload", inDirs(mkdir, put)), timed("download", eachFile(get))}
}

// releaseSteps puts a set live as a static site, and changes it twice. way returns the command, a
// visitor, and the path of the front page.
func releaseSteps(m *benchMachine, way func(fileSet) (command string, visitor *webClient, front string)) []benchStep {
	dir, edition := m.t.TempDir(), 0
	var waited time.Duration
	deploy := func(title string, changed func(fileSet) int) benchStep {
		return benchStep{title: title, onlySmall: true, run: func(s fileSet) (time.Duration, error) {
			s.dir, waited = dir, 0
			edition++
			page := fmt.Append(nil, "edition ", edition)
			// rsync goes by size and by whole seconds, so each edition gets an hour of its own.
			err := cmp.Or(s.write(edition, changed(s)), os.WriteFile(filepath.Join(dir, s.name, "index.html"), page, 0o644),
				m.fromAfar(dir, "find %s -type f -mmin -600 -exec touch -d '%d hours ago' {} +", s.name, 1000-edition))
			if err != nil {
				return 0, err
			}
			command, visitor, front := way(s)
			stop := visitor.keepAsking(front)
			began := time.Now()
			err = m.fromAfar(dir, "%s", command)
			took, longest := time.Since(began), stop()
			if err == nil {
				err = visitor.expectSite(front, page, s)
			}
			if err == nil {
				waited = longest
			}
			return took, err
		}}
	}
	all, onlyFront := func(s fileSet) int { return s.count }, func(fileSet) int { return 0 }
	longestWait := benchStep{"a visitor's longest wait in that", true, func(fileSet) (time.Duration, error) { return waited, nil }}
	return []benchStep{deploy("all new", all), deploy("one changed", onlyFront), deploy("all changed", all), longestWait}
}

// expectSite compares the front page, and the files of a set below it.
func (c *webClient) expectSite(front string, page []byte, s fileSet) error {
	expect := func(name string, content []byte) error {
		address := front + strings.TrimPrefix(name, s.name+"/")
		got, err := c.ask("GET", address, nil)
		return expectBytes(address, got, content, err)
	}
	c.await(front)
	return cmp.Or(expect("", page), eachFile(expect)(s))
}

// keepAsking visits a page again and again. stop returns the longest time between two answers.
func (c *webClient) keepAsking(path string) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan time.Duration)
	go func() {
		longest, answered := time.Duration(0), time.Now()
		for last := false; !last; {
			last = wait.For(ctx, speedPace) != nil
			err := c.send("GET", path, nil)
			longest = max(longest, time.Since(answered))
			if err == nil {
				answered = time.Now()
			}
		}
		result <- longest
	}()
	return func() time.Duration {
		cancel()
		return <-result
	}
}
