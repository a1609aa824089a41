package selftest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
	"unicode"
)

// appPath is where clients see the application.
const appPath = Prefix + "/" + routeApp

// appFaults are the habits of ordinary applications and old devices.
func appFaults() []Fault {
	return []Fault{
		{Number: 34, Name: "app-login", Title: "login below a path", Want: "redirects and cookies stay below the path", port: routeApp, limit: atOnce, script: mirror, play: playLogin},
		{Number: 35, Name: "app-headers", Title: "__Host- cookie, Link, Destination below a path", Want: "each mapped as browsers need it", port: routeApp, limit: atOnce, script: mirror, play: playPlaces},
		{Number: 36, Name: "charset", Title: "Shift_JIS page without a type", Want: "not declared as UTF-8", port: portPlain, limit: atOnce,
			script: untyped("<html><meta charset=shift_jis>" + strings.Repeat("\x8b\x61", 100)),
			play: get(".html", func(t *faultRun, a answer) {
				expect(t, "status", a.status, http.StatusOK)
				expect(t, "declared as UTF-8", strings.Contains(a.header.Get("Content-Type"), "utf-8"), false)
			})},
		{Number: 37, Name: "binary", Title: "PDF named .php: GET, HEAD and range", Want: "application/pdf each time", port: portPlain, limit: atOnce,
			script: untyped("%PDF-1.5\n" + strings.Repeat(" ", 900)),
			play: func(ctx context.Context, t *faultRun) {
				for _, ask := range [][]string{{"GET"}, {"HEAD"}, {"GET", "Range", lateRange}} {
					expect(t, fmt.Sprint(ask), t.do(ctx, ask[0], t.here(".php"), "", ask[1:]...).header.Get("Content-Type"), "application/pdf")
				}
			}},
		{Number: 38, Name: "long-poll", Title: "long poll", Want: "complete", port: portPlain, limit: headerLimit,
			script: func(c *originConn, req *http.Request) bool {
				wait, _ := time.ParseDuration(req.Header.Get("X-Wait"))
				return c.pause(wait) && answerPlainly(c, req)
			},
			play: func(ctx context.Context, t *faultRun) {
				wait := time.Minute
				if t.limits.Header <= wait {
					wait = t.limits.Header / 2
				}
				whole(plainBody)(t, t.do(ctx, http.MethodGet, t.here(""), "", "X-Wait", wait.String()))
			}},
		{Number: 39, Name: "loose-header", Title: "header line without a colon", Want: "complete", port: routeLoose, limit: atOnce,
			script: func(c *originConn, _ *http.Request) bool {
				c.respond("Content-Type: text/plain\r\nCamera\r\nConnection: close\r\n", plainBody)
				return false
			},
			play: get("", whole(plainBody))},
		{Number: 40, Name: "old-tls", Title: "origin with TLS 1.0 only", Want: "complete", port: routeOld, limit: atOnce, play: get("", whole(plainBody))},
		{Number: 41, Name: "error-language", Title: "error in the visitor's language", Want: "502 in Japanese", port: portExpired, limit: atOnce,
			play: func(ctx context.Context, t *faultRun) {
				a := t.do(ctx, http.MethodGet, t.here(""), "", "Accept-Language", "ja")
				refused(t, a)
				expect(t, "in Japanese", strings.ContainsFunc(a.body, func(r rune) bool { return unicode.Is(unicode.Hiragana, r) }), true)
			}},
		{Number: 42, Name: "finish", Title: "client leaves, origin fills a cache", Want: "the origin sends everything", port: routeFinish, limit: idleLimit, script: sendLarge, play: playFinish},
		{Number: 43, Name: "canary", Title: "canary that fails", Want: "withdrawn; readers see no error", port: routeCanary, limit: idleLimit,
			script: func(c *originConn, req *http.Request) bool {
				if req.Header.Get(canaryHeader) == "" {
					return answerPlainly(c, req)
				}
				c.say("HTTP/1.1 500 Broken\r\nContent-Length: 0\r\n\r\n")
				return true
			},
			play: func(ctx context.Context, t *faultRun) {
				for range 10 {
					whole(plainBody)(t, t.do(ctx, http.MethodGet, t.here(""), ""))
				}
				expect(t, "POST after ten failures", t.do(ctx, http.MethodPost, t.here(""), "").status, http.StatusOK)
			}},
	}
}

// respond sends 200 with further header lines.
func (c *originConn) respond(header, body string) {
	c.say(fmt.Sprintf("HTTP/1.1 200 OK\r\n%sContent-Length: %d\r\n\r\n%s", header, len(body), body))
}

// mirror sends the header line that the client asks for, and WebDAV's places as its body.
func mirror(c *originConn, req *http.Request) bool {
	c.respond(cmp.Or(req.Header.Get("X-Send"), "X-Sent: nothing")+"\r\n", req.Header.Get("Destination")+req.Header.Get("If"))
	return true
}

// mapped checks what arrives of a header that the application sends.
func (t *faultRun) mapped(ctx context.Context, name, sent, want string) {
	got := t.do(ctx, http.MethodGet, t.here(""), "", "X-Send", name+": "+sent).header.Get(name)
	expect(t, name, strings.TrimPrefix(got, t.public()), want)
}

func (t *faultRun) public() string { return t.front.Scheme + "://" + t.front.Host }

func playLogin(ctx context.Context, t *faultRun) {
	for _, base := range []string{"", appPath, t.public(), "http://" + t.origin.Address(portPlain)} {
		t.mapped(ctx, "Location", base+"/login", appPath+"/login")
	}
	for _, base := range []string{"", appPath} {
		t.mapped(ctx, "Set-Cookie", "s=1; Path="+base+"/", "s=1; Path="+appPath+"/")
	}
	to := t.do(ctx, http.MethodGet, t.public()+appPath, "").header.Get("Location")
	expect(t, "without the slash", strings.TrimPrefix(to, t.public()), appPath+"/")
}

func playPlaces(ctx context.Context, t *faultRun) {
	t.mapped(ctx, "Set-Cookie", "__Host-s=1; Secure; Path=/", "__Host-s=1; Secure; Path=/")
	t.mapped(ctx, "Set-Cookie", "__Secure-s=1; Secure; Path=/", "__Secure-s=1; Secure; Path="+appPath+"/")
	t.mapped(ctx, "Content-Location", "/a", appPath+"/a")
	t.mapped(ctx, "Refresh", "3; url=/a", "3; url="+appPath+"/a")
	t.mapped(ctx, "Link", "</a>; rel=next", "<"+appPath+"/a>; rel=next")
	elsewhere := "https://" + net.JoinHostPort(t.front.Hostname(), "9") + "/login"
	t.mapped(ctx, "Location", elsewhere, elsewhere)
	public, own := t.public()+appPath+"/b", "http://"+t.origin.Address(portPlain)+"/b"
	expect(t, "Destination", t.do(ctx, "MOVE", t.here(""), "", "Destination", public).body, own)
	expect(t, "If", t.do(ctx, "MOVE", t.here(""), "", "If", "<"+public+"> (<urn:x>)").body, "<"+own+"> (<urn:x>)")
}

// lateRange lies behind the bytes that show a type.
const lateRange = "bytes=600-699"

// untyped serves a body without a Content-Type.
func untyped(body string) script {
	return func(c *originConn, req *http.Request) bool {
		switch {
		case req.Method == http.MethodHead:
			c.say(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", len(body)))
		case req.Header.Get("Range") == lateRange && len(body) >= 700:
			c.say(fmt.Sprintf("HTTP/1.1 206 Partial Content\r\nContent-Range: bytes 600-699/%d\r\nContent-Length: 100\r\n\r\n%s", len(body), body[600:700]))
		default:
			c.respond("", body)
		}
		return true
	}
}

const sentAll = "sent everything"

// sendLarge sends more than the sockets on the way can hold.
func sendLarge(c *originConn, _ *http.Request) bool {
	const pieces, size = 512, 64 << 10
	c.say(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Type: video/mp4\r\nConnection: close\r\nContent-Length: %d\r\n\r\n", pieces*size))
	piece := make([]byte, size)
	for range pieces {
		if _, err := c.Write(piece); err != nil {
			c.seen.end(howEnded(err))
			return false
		}
	}
	c.seen.end(sentAll)
	return false
}

func playFinish(ctx context.Context, t *faultRun) {
	client := http.Client{Transport: t.kept, Timeout: t.bound}
	resp, err := client.Get(t.here(""))
	if err != nil {
		t.wrong("%v", err)
		return
	}
	_ = resp.Body.Close() // unread: the client leaves
	t.row.Client = "left after the header"
	seen := t.origin.of(t.token)
	select {
	case <-seen.done:
	case <-time.After(t.bound):
	case <-ctx.Done():
	}
	if text, _ := seen.text(); !strings.HasSuffix(text, sentAll) {
		t.wrong("the origin did not finish: %s", text)
	}
}
