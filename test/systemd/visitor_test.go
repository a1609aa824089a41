package systemd_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	siteURL = "https://" + domain
	// nextAddress is how long a browser waits before it also tries the next address.
	nextAddress = 300 * time.Millisecond
	// visitLimit is how long the visitor waits for an answer.
	visitLimit = 40 * time.Second

	author, authorsPassword = "otto", "a long enough password"
)

// visitor reads, logs in, posts and uploads, each time on a new connection.
type visitor struct {
	t        *testing.T
	world    *world
	password string // Anna's
	patience time.Duration
	stop     func()
	chores   []*chore

	mu    sync.Mutex
	cuts  map[string]time.Time // by address
	conns map[net.Conn]string  // the open ones, with their addresses
	kept  map[string]string    // what was confirmed: a URL, and text that it must have
}

// chore is one thing that the visitor does again and again.
type chore struct {
	name     string
	database bool // it needs that
	do       func(n int) error

	successes []time.Time
	failures  []failure
}

func (c *chore) longestGap() (longest time.Duration) {
	for i := 1; i < len(c.successes); i++ {
		longest = max(longest, c.successes[i].Sub(c.successes[i-1]))
	}
	return longest
}

type failure struct {
	began, ended time.Time
	err          error
}

// errCut marks a request that the dying machine had already accepted.
var errCut = errors.New("its machine lost power")

func newVisitor(w *world, password string) *visitor {
	v := &visitor{t: w.t, world: w, password: password, patience: visitLimit, cuts: map[string]time.Time{}, conns: map[net.Conn]string{}, kept: map[string]string{}}
	v.chores = []*chore{
		{name: "a static file", do: v.readStatic},
		{name: "the drive", do: v.useDrive},
		{name: "the front page", database: true, do: v.readPage},
		{name: "a login, a post and an upload", database: true, do: v.publish},
	}
	return v
}

// dial tries the name's addresses as browsers do.
func (v *visitor) dial(ctx context.Context, network, address string) (net.Conn, error) {
	name, port, _ := net.SplitHostPort(address)
	all, err := v.world.lookUp(ctx, name)
	if err != nil {
		return nil, err
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	for _, ip := range slices.Concat(all, all, all) {
		short, cancel := context.WithTimeout(ctx, nextAddress)
		var conn net.Conn
		conn, err = v.world.dialer.DialContext(short, network, net.JoinHostPort(ip, port))
		cancel()
		if err == nil {
			return v.track(conn, ip), nil
		}
	}
	return nil, err
}

// visitorConn fails with errCut once its machine has no power, as a person would press reload.
type visitorConn struct {
	net.Conn
	v  *visitor
	ip string
}

func (v *visitor) track(conn net.Conn, ip string) net.Conn {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.conns[conn] = ip
	if !v.cuts[ip].IsZero() {
		conn.Close()
	}
	return visitorConn{conn, v, ip}
}

func (c visitorConn) explain(err error) error {
	c.v.mu.Lock()
	defer c.v.mu.Unlock()
	if err != nil && !c.v.cuts[c.ip].IsZero() {
		return errCut
	}
	return err
}

func (c visitorConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.explain(err)
}

func (c visitorConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.explain(err)
}

func (c visitorConn) Close() error {
	c.v.mu.Lock()
	defer c.v.mu.Unlock()
	delete(c.v.conns, c.Conn)
	return c.Conn.Close()
}

// noteCut is called just before a machine loses power.
func (v *visitor) noteCut(ip string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.cuts[ip] = time.Now()
	for conn, to := range v.conns {
		if to == ip {
			conn.SetDeadline(time.Now().Add(time.Second)) // an answer that is on its way still counts
		}
	}
}

// browser has cookies of its own.
type browser struct {
	http.Client
	header http.Header
}

func (v *visitor) browser() *browser {
	jar, _ := cookiejar.New(nil)
	transport := &http.Transport{DialContext: v.dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: v.world.roots}}
	return &browser{http.Client{Jar: jar, Transport: transport, Timeout: v.patience}, http.Header{}}
}

// ask fails unless the answer is a success that has the wanted text.
func (b *browser) ask(method, address, body, want string) (string, error) {
	request, err := http.NewRequest(method, address, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header = b.header.Clone()
	if request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	answer, err := b.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode/100 != 2 || !strings.Contains(string(text), want)) {
		err = fmt.Errorf("%s %s: %s without %q: ...%s", method, request.URL.Path, answer.Status, want, text[max(0, len(text)-300):])
	}
	return string(text), err
}

// install fills in the form of WordPress. The password is that of its database.
func (v *visitor) install(password string) {
	v.t.Helper()
	b := v.browser()
	b.Timeout = stepLimit
	v.world.await("the form", func() error {
		_, err := b.ask("GET", siteURL, "", "WordPress")
		return err
	})
	form := url.Values{"weblog_title": {"Honey"}, "user_name": {author}, "admin_password": {authorsPassword}, "admin_password2": {authorsPassword},
		"admin_email": {author + "@" + domain}}
	_, err := b.ask("POST", siteURL+"/wp-admin/install.php?step=2", form.Encode(), "Success")
	check(v.t, err)
	text, _ := b.ask("GET", siteURL+"/wp-config.php", "", "")
	if strings.Contains(text, password) || strings.Contains(text, "DB_PASSWORD") {
		v.t.Error("the site gives its password or its settings away")
	}
}

func (v *visitor) readStatic(int) error {
	_, err := v.browser().ask("GET", siteURL+"/readme.html", "", "WordPress")
	return err
}

func (v *visitor) readPage(int) error {
	_, err := v.browser().ask("GET", siteURL, "", "Honey")
	return err
}

func (v *visitor) useDrive(n int) error {
	address := fmt.Sprintf("https://anna:%s@%s/file-%d", url.QueryEscape(v.password), driveName, n)
	text := strings.Repeat(fmt.Sprintf("file %d\n", n), 2000)
	if _, err := v.browser().ask("PUT", address, text, ""); err != nil {
		return err
	}
	v.keep(address, text)
	_, err := v.browser().ask("GET", address, "", text)
	return err
}

func (v *visitor) publish(n int) error {
	const api = siteURL + "/?rest_route=/wp/v2/"
	b := v.browser()
	if _, err := b.ask("GET", siteURL+"/wp-login.php", "", "loginform"); err != nil {
		return err
	}
	login := url.Values{"log": {author}, "pwd": {authorsPassword}, "redirect_to": {siteURL + "/wp-admin/admin-ajax.php?action=rest-nonce"}}
	nonce, err := b.ask("POST", siteURL+"/wp-login.php", login.Encode(), "")
	if err != nil {
		return err
	}
	b.header.Set("X-WP-Nonce", fmt.Sprintf("%.10s", nonce))
	var made struct {
		ID     int
		Source string `json:"source_url"`
	}
	title := fmt.Sprint("post-", n, "-end")
	said, err := b.ask("POST", api+"posts", url.Values{"title": {title}, "status": {"publish"}}.Encode(), title)
	if err = errors.Join(err, json.Unmarshal([]byte(said), &made)); err != nil {
		return err
	}
	v.keep(fmt.Sprint(api, "posts/", made.ID), title)

	text := strings.Repeat(fmt.Sprintf("upload %d\n", n), 2000)
	b.header.Set("Content-Type", "text/plain")
	b.header.Set("Content-Disposition", fmt.Sprintf("attachment; filename=upload-%d.txt", n))
	said, err = b.ask("POST", api+"media", text, "source_url")
	if err = errors.Join(err, json.Unmarshal([]byte(said), &made)); err != nil {
		return err
	}
	v.keep(made.Source, text)
	return nil
}

func (v *visitor) keep(address, text string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.kept[address] = text
}

// begin does all chores side by side until end.
func (v *visitor) begin() {
	ctx, cancel := context.WithCancel(v.t.Context())
	var all sync.WaitGroup
	v.stop = func() {
		cancel()
		all.Wait()
	}
	v.t.Cleanup(v.stop)
	for _, c := range v.chores {
		all.Go(func() {
			for n := 0; wait.For(ctx, time.Second) == nil; n++ {
				began := time.Now()
				v.note(c, began, c.do(n))
			}
		})
	}
}

func (v *visitor) note(c *chore, began time.Time, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err == nil {
		c.successes = append(c.successes, time.Now())
		return
	}
	c.failures = append(c.failures, failure{began, time.Now(), err})
	v.t.Logf("%s to %s: %s: %v", began.Format(time.TimeOnly), time.Now().Format(time.TimeOnly), c.name, err)
}

func (v *visitor) end() { v.stop() }

// awaitSuccesses returns when each chore has been done twice more.
func (v *visitor) awaitSuccesses() {
	v.t.Helper()
	since := time.Now()
	v.world.await("the visitor", func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		for _, c := range v.chores {
			if n := len(c.successes); n < 2 || c.successes[n-2].Before(since) {
				return errors.New(c.name + " does not work")
			}
		}
		return nil
	})
}

// judge compares what the visitor has seen with the page's promises.
func (v *visitor) judge() {
	v.t.Helper()
	for _, c := range v.chores {
		longest := c.longestGap()
		v.t.Logf("%s: %d times done, %d failed, at most %.1f s between two", c.name, len(c.successes), len(c.failures), longest.Seconds())
		if longest > databaseAway {
			v.t.Errorf("%s was away for more than %s", c.name, databaseAway)
		}
		for _, f := range c.failures {
			if !errors.Is(f.err, errCut) && (!c.database || !v.followsACut(f)) {
				v.t.Errorf("%s has failed at %s: %v", c.name, f.ended.Format(time.TimeOnly), f.err)
			}
		}
	}
	for address, text := range v.kept {
		if _, err := v.browser().ask("GET", address, "", text); err != nil {
			v.t.Errorf("it was confirmed, and is lost: %.400v", err)
		}
	}
	v.t.Logf("%d posts and uploads were confirmed", len(v.kept))
}

func (v *visitor) followsACut(f failure) bool {
	for _, cut := range v.cuts {
		if f.ended.After(cut) && f.ended.Before(cut.Add(databaseAway)) {
			return true
		}
	}
	return false
}
