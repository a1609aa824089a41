package alerts

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"strings"
	"testing"
	"time"

	"github.com/wneessen/go-mail/smtp"
)

func someMessages() []Message {
	at := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	return []Message{
		{At: at, Event: Begins, Key: "node/n3", Level: Warning, Title: "n3 (eve) is down.", Cause: "Nothing is heard of it.", Do: "Start it.", Since: at},
		{At: at, Event: Over, Key: "budget/2026-12", Level: Warning, Title: "The machines stay within ¥3,000 again.", Since: at.Add(-3 * time.Hour), Until: at.Add(-time.Hour)},
	}
}

// One body serves those who show "text" and those who show "content"; programs have the list.
func TestWebhook(t *testing.T) {
	var got Body
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s %v", r.Method, r.Header)
		}
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
		w.WriteHeader(http.StatusNoContent) // as Discord does
	}))
	defer s.Close()
	if _, err := send(t.Context(), "webhook", s.URL, someMessages()); err != nil {
		t.Fatal(err)
	}
	const want = "Honeyant: n3 (eve) is down.\nNothing is heard of it.\nWhat to do: Start it.\n\nHoneyant: Over, after 2 hours: The machines stay within ¥3,000 again."
	if got.Text != want || got.Content != want || len(got.Alerts) != 2 || got.Alerts[0].Key != "node/n3" {
		t.Errorf("%+v", got)
	}
}

// waiting are messages of an outage that nobody could be told of.
func waitingFor(n int) []Message {
	all := make([]Message, n)
	for i := range all {
		all[i] = someMessages()[0]
		all[i].Key, all[i].Cause = fmt.Sprintf("node/n%d", i), strings.Repeat("Nothing is heard of it. ", 12)
	}
	return all
}

// A self-hosted ntfy refuses more than 4,096 bytes; Discord more than 2,000 characters. All
// messages arrive all the same, in parts.
func TestServicesWithLimitsGetParts(t *testing.T) {
	arrived, parts := 0, 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if len(body) > 4096 {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"code":40014,"http":400,"error":"invalid request: attachments not allowed"}`)
			return
		}
		parts++
		arrived += max(1, strings.Count(string(body), "Honeyant: "))
	}))
	defer s.Close()
	if n, err := send(t.Context(), "ntfy", s.URL, waitingFor(60)); err != nil || n != 60 || arrived != 60 || parts < 4 {
		t.Errorf("%d sent, %d arrived in %d parts, %v", n, arrived, parts, err)
	}
	const discord = "https://discord.com/api/webhooks/1/x"
	for list := waitingFor(60); len(list) > 0; {
		n := firstPart("webhook", discord, list)
		text := textOf(list[:n], false)
		if c := len([]rune(text)); c > mostContent {
			t.Errorf("%d characters for Discord", c)
		}
		list = list[n:]
	}
	alone := waitingFor(1)
	alone[0].Cause = strings.Repeat("蜂", 5000)
	if text := clip("ntfy", "", textOf(alone, false)); len(text) > 4096 || len(text) < 3000 {
		t.Errorf("one long message has %d bytes", len(text))
	}
}

// Slack takes < for the beginning of a link, and the workflows of Teams show nothing but cards.
func TestBodiesForServices(t *testing.T) {
	list := someMessages()[:1]
	list[0].Title = "tax <filing> & more"
	for address, want := range map[string]string{
		"https://hooks.slack.com/services/T/B/x":                  `{"text":"Honeyant: tax \u0026lt;filing\u0026gt; \u0026amp; more`,
		"https://prod-1.westeurope.logic.azure.com:443/workflows": `"contentType":"application/vnd.microsoft.card.adaptive"`,
		"https://example.org/hook":                                `"alerts":[{`,
	} {
		body, err := bodyFor(address, list)
		if err != nil || !json.Valid(body) || !strings.Contains(string(body), want) {
			t.Errorf("%s, %v: %s", address, err, body)
		}
	}
}

func TestNtfy(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if title := r.Header.Get("Title"); title != "Honeyant: n3 (eve) is down." || r.Header.Get("Priority") != "4" || string(body) != "Nothing is heard of it.\nWhat to do: Start it." {
			t.Errorf("%v: %s", r.Header, body)
		}
	}))
	defer s.Close()
	if _, err := send(t.Context(), "ntfy", s.URL, someMessages()[:1]); err != nil {
		t.Error(err)
	}
	if body := textOf(someMessages()[1:], true); body == "" {
		t.Error("a message without a text")
	}
}

// What goes wrong is said in a way that helps, and without the address, which is a password (L5).
func TestWhatDoesNotArriveIsAnError(t *testing.T) {
	answer := http.StatusTeapot
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(answer)
		fmt.Fprintln(w, "no_team")
	}))
	for status, want := range map[int]string{http.StatusNotFound: "404 Not Found: no_team", http.StatusMovedPermanently: "redirects are not followed"} {
		answer = status
		_, err := send(t.Context(), "webhook", s.URL+"/secret", someMessages())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%d: %v, want %q", status, err, want)
		}
	}
	s.Close()
	if _, err := send(t.Context(), "webhook", s.URL+"/secret", someMessages()); err == nil || strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
}

func TestMail(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	said := make(chan string, 1)
	go func() {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		said <- serveSMTP(conn, "PLAIN")
	}()
	address := fmt.Sprintf("smtp://me%%40example.org:pw@%s/?to=you@example.org", ln.Addr())
	if _, err := send(t.Context(), "mail", address, someMessages()); err != nil {
		t.Fatal(err)
	}
	got := <-said
	for _, want := range []string{"AUTH PLAIN", "MAIL FROM:<me@example.org>", "RCPT TO:<you@example.org>", "Subject: n3 (eve) is down. (and 1 more)", "What to do: Start it.", "=C2=A53,000"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// Microsoft 365 knows no PLAIN; a subject of Japanese is longer than a line may be.
func TestMailByLogin(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	said := make(chan string, 1)
	go func() {
		if conn, err := ln.Accept(); err == nil {
			said <- serveSMTP(conn, "LOGIN XOAUTH2")
			conn.Close()
		}
	}()
	list := someMessages()[:1]
	list[0].Title = strings.Repeat("確定申告", 40)
	if _, err := send(t.Context(), "mail", fmt.Sprintf("smtp://me%%40example.org:pw@%s/?to=you@example.org", ln.Addr()), list); err != nil {
		t.Fatal(err)
	}
	before, data, _ := strings.Cut(<-said, "\nDATA\n")
	m, err := mail.ReadMessage(strings.NewReader(data))
	if err != nil || !strings.Contains(before, "AUTH LOGIN") {
		t.Fatal(err, before)
	}
	encoded := m.Header.Get("Subject")
	if got, err := new(mime.WordDecoder).DecodeHeader(encoded); err != nil || !strings.HasPrefix(encoded, "=?utf-8?q?") || !strings.Contains(got, list[0].Title) {
		t.Errorf("subject %q, %v", got, err)
	}
}

// A mail that was taken counts as sent, or it would come again and again.
func TestMailServerHangsUpAtTheEnd(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	said := make(chan string, 1)
	go func() {
		if conn, err := ln.Accept(); err == nil {
			said <- serveSMTP(hangsUp{conn}, "PLAIN")
		}
	}()
	if err := sendMail(t.Context(), fmt.Sprintf("smtp://%s/?to=you@example.org", ln.Addr()), "a\r\nBcc: x@example.org", "one\n.\nQUIT"); err != nil {
		t.Fatal(err)
	}
	if got := <-said; strings.Contains(got, "\nBcc:") || !strings.Contains(got, "\none\n..\nQUIT\n.\n") {
		t.Errorf("subject or text did not stay text:\n%s", got)
	}
}

// hangsUp closes the connection when it has taken a mail.
type hangsUp struct{ net.Conn }

func (c hangsUp) Write(p []byte) (int, error) {
	if strings.HasPrefix(string(p), "250 taken") {
		defer c.Close()
	}
	return c.Conn.Write(p)
}

func TestPasswordNeedsTLSOrThisMachine(t *testing.T) {
	for host, local := range map[string]bool{"mail.example.org": false, "192.0.2.1": false, "localhost": true, "127.0.1.1": true, "::1": true} {
		for _, way := range []string{"PLAIN", "LOGIN"} {
			for _, secret := range []bool{false, true} {
				l := login{box: &mailbox{host: host, user: "me", password: "pw"}}
				got, _, err := l.Start(&smtp.ServerInfo{Name: host, TLS: secret, Auth: []string{"CRAM-MD5", way}})
				if allowed := local || secret; allowed != (err == nil) || allowed && got != way {
					t.Errorf("%s at %s, TLS %v: %q, %v", way, host, secret, got, err)
				}
			}
		}
	}
}

// serveSMTP takes one mail and returns all that was said.
func serveSMTP(conn net.Conn, auth string) string {
	var all strings.Builder
	fmt.Fprint(conn, "220 here\r\n")
	data := false
	for in := bufio.NewScanner(conn); in.Scan(); {
		line := in.Text()
		all.WriteString(line + "\n")
		switch verb, _, _ := strings.Cut(line, " "); {
		case data && line != ".":
			if len(line) > 998 {
				return "a line is too long"
			}
		case data:
			data = false
			fmt.Fprint(conn, "250 taken\r\n")
		case verb == "EHLO" && line != "EHLO localhost":
			fmt.Fprintf(conn, "250-here\r\n250 AUTH %s\r\n", auth)
		case line == "EHLO localhost": // as Google's relay
			return all.String()
		case line == "AUTH LOGIN":
			fmt.Fprint(conn, "334 VXNlcm5hbWU6\r\n")
		case line == "bWVAZXhhbXBsZS5vcmc=": // the name
			fmt.Fprint(conn, "334 UGFzc3dvcmQ6\r\n")
		case line == "cHc=":
			fmt.Fprint(conn, "235 yes\r\n")
		case verb == "AUTH" && !strings.Contains(auth, strings.Fields(line)[1]):
			fmt.Fprint(conn, "504 5.7.4 Unrecognized authentication type\r\n")
		case verb == "AUTH":
			fmt.Fprint(conn, "235 yes\r\n")
		case verb == "DATA":
			data = true
			fmt.Fprint(conn, "354 go on\r\n")
		case verb == "QUIT":
			fmt.Fprint(conn, "221 bye\r\n")
			return all.String()
		default:
			fmt.Fprint(conn, "250 ok\r\n")
		}
	}
	return all.String()
}

// L4: a server that takes the connection and says nothing holds nobody up for ever.
func TestSilentServer(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for way, address := range map[string]string{"webhook": "http://" + ln.Addr().String(), "mail": "smtp://" + ln.Addr().String() + "/?to=you@example.org"} {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if _, err := send(ctx, way, address, someMessages()); err == nil {
			t.Errorf("%s: delivered to nobody", way)
		}
		cancel()
	}
}

// Attempts come less and less often, and one that succeeds forgets the rest.
func TestBackoff(t *testing.T) {
	p, now := &Post{}, time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	var pauses []time.Duration
	for range 9 {
		p.book(now, io.EOF)
		pauses = append(pauses, p.Next.Sub(now))
		now = p.Next
	}
	if pauses[0] != firstPause || pauses[1] != 2*firstPause || pauses[8] != mostPause || p.Failed != 9 || now.Sub(p.Since) > 2*time.Hour {
		t.Errorf("%v, %+v", pauses, p)
	}
	if p.book(now, nil); p.Fault != "" || p.Failed != 0 || p.Last != now {
		t.Errorf("%+v", p)
	}
}

func TestNamesAreNoMarkdown(t *testing.T) {
	list := []Message{{Title: "[a](b) @everyone", Cause: strings.Repeat("_", 1500)}}
	body, err := bodyFor("https://discord.com/api/webhooks/1/x", list)
	var got Body
	if err != nil || json.Unmarshal(body, &got) != nil || !strings.Contains(string(body), `"allowed_mentions":{"parse":[]}`) {
		t.Fatalf("%s, %v", body, err)
	}
	if !strings.Contains(got.Content, `\[a\](b)`) || len(got.Content) > mostContent {
		t.Errorf("Discord gets %d bytes: %s", len(got.Content), got.Content)
	}
	body, err = bodyFor("https://a.logic.azure.com/workflows", list)
	if err != nil || !strings.Contains(string(body), `{"text":"Honeyant: [a](b) @everyone","type":"TextRun"}`) {
		t.Errorf("Teams gets %s, %v", body, err)
	}
}
