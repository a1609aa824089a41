package alerts

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	gomail "github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

// mailbox is where mail goes, and by which server.
type mailbox struct {
	host, port string
	secret     bool   // TLS from the first byte (RFC 8314); else it begins when the server offers it
	user       string // empty: the server wants no login
	password   string
	from, to   string
}

// parseMail reads smtp://user:password@mail.example.org:587/?to=me@example.org, and from=ADDRESS if it is not the user.
func parseMail(address string) (mailbox, error) {
	const example = "use smtp://USER:PASSWORD@mail.example.org:587/?to=me@example.org"
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "smtp" && u.Scheme != "smtps" || u.Hostname() == "" {
		return mailbox{}, errors.New(example)
	}
	b := mailbox{host: u.Hostname(), port: u.Port(), from: u.Query().Get("from"), to: u.Query().Get("to")}
	if b.port == "" {
		b.port = "587"
		if u.Scheme == "smtps" {
			b.port = "465"
		}
	}
	b.secret = u.Scheme == "smtps" || b.port == "465"
	if user := u.User.Username(); user != "" {
		b.user = user
		b.password, _ = u.User.Password()
		if b.from == "" && strings.Contains(user, "@") {
			b.from = user
		}
	}
	if b.from == "" {
		b.from = b.to
	}
	for _, a := range []*string{&b.from, &b.to} {
		parsed, err := mail.ParseAddress(*a)
		if err != nil {
			return mailbox{}, fmt.Errorf("%q is not a mail address; %s", *a, example)
		}
		*a = parsed.Address
	}
	return b, nil
}

// sendMail delivers a text. Only a server with TLS, or on this machine, gets the password.
func sendMail(ctx context.Context, address, subject, text string) error {
	b, err := parseMail(address)
	if err != nil {
		return err
	}
	port, err := strconv.Atoi(b.port)
	if err != nil {
		return err
	}
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	options := []gomail.Option{
		gomail.WithPort(port), gomail.WithHELO(b.helo()), gomail.WithTimeout(mailDeadline), gomail.WithoutNoop(), gomail.WithoutRset(),
		gomail.WithTLSPolicy(gomail.TLSOpportunistic),
		gomail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) { return b.dial(ctx) }),
	}
	if b.secret {
		options = append(options, gomail.WithSSL())
	}
	if b.user != "" {
		options = append(options, gomail.WithSMTPAuthCustom(&login{box: &b}))
	}
	c, err := gomail.NewClient(b.host, options...)
	if err != nil {
		return err
	}
	if err := c.DialWithContext(ctx); err != nil {
		return err
	}
	if err := c.Send(b.message(subject, text)); err != nil {
		return err
	}
	defer time.AfterFunc(sendDeadline, hangUp).Stop()
	_ = c.Close() // it has taken the mail; an error here would send that again and again
	return nil
}

// dial returns a connection that is closed when ctx ends. The library heeds no context after it has
// connected.
func (b *mailbox) dial(ctx context.Context) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTime}
	conn, err := d.DialContext(ctx, "tcp", net.JoinHostPort(b.host, b.port))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if b.secret {
		return tls.Client(conn, &tls.Config{ServerName: b.host}), nil
	}
	return conn, nil
}

func (b *mailbox) message(subject, text string) *gomail.Msg {
	m := gomail.NewMsg(gomail.WithNoDefaultUserAgent(), gomail.WithCharset("utf-8"))
	m.FromMailAddress(&mail.Address{Name: "Honeyant", Address: b.from})
	m.ToMailAddress(&mail.Address{Address: b.to})
	m.SetMessageIDWithValue(rand.Text() + b.from[strings.LastIndexByte(b.from, '@'):]) // the default shows the host name
	m.Subject(subject)
	m.SetBodyString(gomail.TypeTextPlain, text+"\n")
	return m
}

// dialTime bounds a connection: who does not take one now may later.
const dialTime = 30 * time.Second

// helo returns the name by which this machine greets. Some servers hang up on one without a dot,
// such as localhost.
func (b *mailbox) helo() string {
	if name, err := os.Hostname(); err == nil && strings.Contains(name, ".") {
		return name
	}
	return b.from[strings.LastIndexByte(b.from, '@')+1:]
}

// login takes PLAIN, or LOGIN if the server offers only that, as Microsoft 365 does. The library's
// own choice would answer CRAM-MD5 and NTLM without TLS, from which a password can be guessed.
type login struct {
	box       *mailbox
	smtp.Auth // chosen by Start
}

// Start implements smtp.Auth.
func (l *login) Start(server *smtp.ServerInfo) (string, []byte, error) {
	b := l.box
	if ip, err := netip.ParseAddr(b.host); !server.TLS && b.host != "localhost" && (err != nil || !ip.IsLoopback()) {
		return "", nil, errors.New("the mail server offers no TLS, so it gets no password")
	}
	offers := func(way string) bool {
		return slices.ContainsFunc(server.Auth, func(s string) bool { return strings.EqualFold(s, way) })
	}
	const checked = true // above, for all of 127.0.0.0/8
	l.Auth = smtp.PlainAuth("", b.user, b.password, b.host, checked)
	if !offers("PLAIN") && offers("LOGIN") {
		l.Auth = smtp.LoginAuth(b.user, b.password, b.host, checked)
	}
	return l.Auth.Start(server)
}
