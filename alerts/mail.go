package alerts

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"net/netip"
	"net/smtp"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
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

// sendMail delivers a text; net/smtp refuses to show a password to a server without TLS, unless
// that is this machine.
func sendMail(ctx context.Context, address, subject, text string) error {
	b, err := parseMail(address)
	if err != nil {
		return err
	}
	d := net.Dialer{Timeout: dialTime}
	plain, err := d.DialContext(ctx, "tcp", net.JoinHostPort(b.host, b.port))
	if err != nil {
		return err
	}
	defer plain.Close()
	defer context.AfterFunc(ctx, func() { plain.Close() })() // net/smtp knows no contexts
	conn := plain
	if b.secret {
		conn = tls.Client(plain, &tls.Config{ServerName: b.host})
	}
	c, err := smtp.NewClient(conn, b.host)
	if err != nil {
		return err
	}
	if err := c.Hello(b.helo()); err != nil {
		return err
	}
	if ok, _ := c.Extension("STARTTLS"); ok && !b.secret {
		if err := c.StartTLS(&tls.Config{ServerName: b.host}); err != nil {
			return err
		}
	}
	if b.user != "" {
		if err := c.Auth(b.auth(c)); err != nil {
			return err
		}
	}
	if err := errors.Join(c.Mail(b.from), c.Rcpt(b.to)); err != nil {
		return err
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "From: Honeyant <%s>\r\nTo: %s\r\nDate: %s\r\nSubject: %s\r\n", b.from, b.to, time.Now().Format(time.RFC1123Z), folded(subject))
	fmt.Fprintf(w, "Message-ID: <%s%s>\r\n", rand.Text(), b.from[strings.LastIndexByte(b.from, '@'):]) // some refuse mail without one
	fmt.Fprint(w, "MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n")
	q := quotedprintable.NewWriter(w)
	_, err = q.Write([]byte(strings.ReplaceAll(text, "\n", "\r\n") + "\r\n"))
	if err := errors.Join(err, q.Close(), w.Close()); err != nil {
		return err
	}
	_ = plain.SetDeadline(time.Now().Add(sendDeadline))
	_ = c.Quit() // it has taken the mail; an error here would send that again and again
	return nil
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

// auth returns the way to log in that the server offers. Microsoft 365 knows no PLAIN.
func (b *mailbox) auth(c *smtp.Client) smtp.Auth {
	_, offered := c.Extension("AUTH")
	ways := strings.Fields(strings.ToUpper(offered))
	if !slices.Contains(ways, "PLAIN") && slices.Contains(ways, "LOGIN") {
		return &login{b}
	}
	return smtp.PlainAuth("", b.user, b.password, b.host)
}

// login is AUTH LOGIN: the server asks for the name, then for the password.
type login struct{ box *mailbox }

// Start implements smtp.Auth. Like PLAIN it shows the password only under TLS, or to this machine.
func (l *login) Start(server *smtp.ServerInfo) (string, []byte, error) {
	if ip, err := netip.ParseAddr(server.Name); !server.TLS && server.Name != "localhost" && (err != nil || !ip.IsLoopback()) {
		return "", nil, errors.New("the mail server offers no TLS, so it gets no password")
	}
	return "LOGIN", nil, nil
}

// Next implements smtp.Auth.
func (l *login) Next(asked []byte, more bool) ([]byte, error) {
	switch {
	case !more:
		return nil, nil
	case strings.HasPrefix(strings.ToLower(string(asked)), "user"):
		return []byte(l.box.user), nil
	}
	return []byte(l.box.password), nil
}

// folded is a subject in lines that are short enough for every server (RFC 5322, 2.1.1).
func folded(subject string) string {
	return strings.ReplaceAll(mime.QEncoding.Encode("utf-8", subject), "?= =?", "?=\r\n =?")
}
