package alerts

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/wait"
)

// sendDeadline bounds one attempt on one way. Mail servers may take minutes to greet and to look at
// a mail (RFC 5321, 4.5.3.2); who gives up before makes them deliver it twice.
const (
	sendDeadline = 10 * time.Second
	mailDeadline = 10 * time.Minute
)

// The rest after a first failure; it doubles up to mostPause.
const (
	firstPause = 10 * time.Second
	mostPause  = 15 * time.Minute
)

// Post is how deliveries on a way went.
type Post struct {
	Last   time.Time `json:"last,omitzero"`          // that succeeded
	Fault  string    `json:"fault,omitempty"`        // of the last attempt; empty: it succeeded
	Since  time.Time `json:"failing_since,omitzero"` // all attempts have failed
	Failed int       `json:"failed,omitempty"`       // attempts since then
	Next   time.Time `json:"next,omitzero"`
}

// book notes how an attempt ended.
func (p *Post) book(now time.Time, err error) {
	if err == nil {
		*p = Post{Last: now}
		return
	}
	if p.Failed == 0 {
		p.Since = now
	}
	pause := wait.Nth(p.Failed, firstPause, mostPause)
	p.Failed++
	p.Fault, p.Next = err.Error(), now.Add(pause)
}

// send delivers messages on a way, in as many parts as the service wants, and answers how many have
// arrived.
func send(ctx context.Context, way, address string, list []Message) (sent int, err error) {
	for sent < len(list) {
		n := firstPart(way, address, list[sent:])
		if err := sendPart(ctx, way, address, list[sent:sent+n]); err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, nil
}

// sendPart makes one attempt.
func sendPart(ctx context.Context, way, address string, list []Message) error {
	deadline := sendDeadline
	if way == "mail" {
		deadline = mailDeadline
	}
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	err := sendBy(ctx, way, address, list)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s did not answer within %s", place(address), human.About(deadline))
	}
	return err
}

func sendBy(ctx context.Context, way, address string, list []Message) error {
	switch way {
	case "webhook":
		body, err := bodyFor(address, list)
		if err != nil {
			return err
		}
		return request(ctx, http.MethodPost, address, body, http.Header{"Content-Type": {"application/json"}})
	case "ntfy":
		return request(ctx, http.MethodPost, address, []byte(clip(way, address, textOf(list, len(list) == 1))), ntfyHeader(list))
	case pingWay:
		return request(ctx, http.MethodGet, address, nil, http.Header{}) // Uptime Kuma knows no POST here
	}
	return sendMail(ctx, address, subject(list), textOf(list, false))
}

// subject returns the first line of what is told.
func subject(list []Message) string {
	if len(list) == 0 {
		return ""
	}
	s := list[0].headline()
	if len(list) > 1 {
		s += fmt.Sprintf(" (and %d more)", len(list)-1)
	}
	return s
}

// headline says what a message is about.
func (m *Message) headline() string {
	switch m.Event {
	case Over:
		return fmt.Sprintf("Over, after %s: %s", human.About(m.Until.Sub(m.Since)), m.Title)
	case Lasts:
		return fmt.Sprintf("Still so, for %s: %s", human.About(m.At.Sub(m.Since)), m.Title)
	}
	return m.Title
}

// textOf returns what people read; bare leaves the first headline out.
func textOf(list []Message, bare bool) string {
	var all []string
	for i := range list {
		m := &list[i]
		lines := []string{"Honeyant: " + m.headline()}
		if bare && i == 0 {
			lines = nil
		}
		if m.Cause != "" {
			lines = append(lines, m.Cause)
		}
		if m.Do != "" {
			lines = append(lines, "What to do: "+m.Do)
		}
		all = append(all, strings.Join(lines, "\n"))
	}
	if text := strings.Join(all, "\n\n"); text != "" {
		return text
	}
	return list[0].headline() // an empty message would be shown as "triggered"
}

func ntfyHeader(list []Message) http.Header {
	priority := "3"
	for _, m := range list {
		if m.Event != Over && m.Level == Critical {
			priority = "5"
		} else if m.Event != Over && m.Level == Warning && priority != "5" {
			priority = "4"
		}
	}
	return http.Header{"Title": {mime.QEncoding.Encode("utf-8", "Honeyant: "+subject(list))}, "Priority": {priority}, "Content-Type": {"text/plain; charset=utf-8"}}
}

// request makes one; anything but a success is an error that does not tell the address, which is a
// password.
func request(ctx context.Context, method, address string, body []byte, header http.Header) error {
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return errors.New("the address is invalid")
	}
	req.Header = header
	req.Header.Set("User-Agent", "honeyant")
	client := http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ForceAttemptHTTP2: true},
		// A POST that is redirected becomes a GET, and the message is lost.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(req)
	var full *url.Error
	var stranger x509.UnknownAuthorityError
	switch {
	case errors.As(err, &stranger):
		return fmt.Errorf("%w; is the package ca-certificates installed on the machine that leads the metadata?", stranger)
	case errors.As(err, &full):
		return full.Err
	case err != nil:
		return err
	}
	defer resp.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
	switch resp.StatusCode / 100 {
	case 2:
		return nil
	case 3:
		return fmt.Errorf("%s answered %s: redirects are not followed; set the new address", req.URL.Host, resp.Status)
	}
	return fmt.Errorf("%s answered %s: %s", req.URL.Host, resp.Status, strings.Join(strings.Fields(string(said)), " "))
}
