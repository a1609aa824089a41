// This file checks a link's password, and gives browsers a cookie. The cookie is derived from the
// stored hash, so every gateway accepts it, and it ends with the link. An address gets as few
// guesses as at the drive's login, even in parallel.

package sharing

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/webui"
)

const (
	cookieName = "honeyant-link"
	maxForm    = 1 << 10
	// hashDeadline bounds the wait for others' passwords.
	hashDeadline = 10 * time.Second
	// maxPassword is all that bcrypt looks at.
	maxPassword = 72
)

var (
	errLocked   = refuse(http.StatusUnauthorized, "this link needs its password; give it with: curl -u :PASSWORD")
	errWrong    = refuse(http.StatusForbidden, "this link needs its password")
	errNoHTTPS  = refuse(http.StatusForbidden, access.NeedsHTTPS{}.Error())
	errGuessing = refuse(http.StatusTooManyRequests, "too many wrong passwords; wait a minute")
)

// admit lets pass who has the cookie or says the password.
func (v *visit) admit() error {
	if v.link.Hash == "" || v.hasCookie() {
		return nil
	}
	if v.wantsPage() { // a browser may add the drive's login, which is no guess
		return errWrong
	}
	if !v.client.Private {
		return errNoHTTPS
	}
	if _, password, said := v.r.BasicAuth(); said {
		right, err := passwords.check(v.r.Context(), v.link, v.client, password)
		if right || err != nil {
			return err
		}
	}
	if v.r.Header.Get("X-Drive") != "" { // the page asks for it itself
		return errWrong
	}
	v.w.Header().Set("WWW-Authenticate", `Basic realm="link", charset="UTF-8"`)
	return errLocked
}

// unlock answers the page's form.
func (v *visit) unlock() error {
	switch {
	case v.r.Header.Get("X-Drive") == "": // or another site could use up a visitor's guesses
		return refuse(http.StatusForbidden, "this call needs the header X-Drive")
	case v.link.Hash == "":
		return refuse(http.StatusBadRequest, "this link has no password")
	case !v.client.Private:
		return errNoHTTPS
	}
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxForm)
	if err := v.r.ParseForm(); err != nil {
		return refuse(http.StatusBadRequest, "send the password in a form of at most 1 KiB")
	}
	right, err := passwords.check(v.r.Context(), v.link, v.client, v.r.PostForm.Get("password"))
	if err != nil {
		return err
	}
	if !right {
		return errWrong
	}
	http.SetCookie(v.w, &http.Cookie{
		Name: cookieName, Value: sign(v.link, "cookie"), Path: v.address(links.Prefix + v.link.Token + "/").EscapedPath(),
		HttpOnly: true, Secure: v.r.TLS != nil || v.r.Header.Get("X-Forwarded-Proto") == "https", SameSite: http.SameSiteLaxMode,
	})
	webui.JSON(v.w, http.StatusOK, struct{}{})
	return nil
}

func (v *visit) hasCookie() bool {
	want := []byte(sign(v.link, "cookie"))
	for _, c := range v.r.CookiesNamed(cookieName) {
		if hmac.Equal([]byte(c.Value), want) {
			return true
		}
	}
	return false
}

// sign returns what only those can work out who know the link's hash, with its random salt.
func sign(l links.Link, text string) string {
	mac := hmac.New(sha256.New, []byte(l.Hash))
	mac.Write([]byte(l.Token + "\x00" + text))
	return hex.EncodeToString(mac.Sum(nil))
}

// checker judges the passwords of all links.
type checker struct {
	turn    chan struct{} // one hash is worked out at a time: guessing must not take the machine
	guesses *users.GuessCounter

	mu   sync.Mutex
	good map[string]string // the signed password by link, since programs say it with each request
}

var passwords = &checker{turn: make(chan struct{}, 1), guesses: users.GuessAt(links.Prefix), good: map[string]string{}}

func (c *checker) check(ctx context.Context, l links.Link, from Client, password string) (right bool, err error) {
	signed := sign(l, "password "+password)
	guess := users.NewGuessCounter(from.Address, l.ID(), signed)
	right, known, err := c.recall(l, guess, signed)
	if known {
		return right, err
	}
	ctx, cancel := context.WithTimeout(ctx, hashDeadline)
	defer cancel()
	if err := acquireSlot(ctx, c.turn); err != nil {
		return false, unavailable(err)
	}
	defer func() { <-c.turn }()
	right, known, err = c.recall(l, guess, signed) // others were judged meanwhile
	if known {
		return right, err
	}
	// bcrypt takes "a\x00a" for "a". Only one password may be right, since recall knows only one.
	plain := len(password) <= maxPassword && !strings.Contains(password, "\x00")
	right = plain && bcrypt.CompareHashAndPassword([]byte(l.Hash), []byte(password)) == nil
	c.learn(l, guess, signed, right)
	return right, nil
}

// recall judges a password without its hash, if it can.
func (c *checker) recall(l links.Link, guess users.Guess, signed string) (right, known bool, err error) {
	c.mu.Lock()
	good := c.good[l.ID()]
	c.mu.Unlock()
	c.guesses.Lock()
	defer c.guesses.Unlock()
	switch {
	case c.guesses.Repeated(guess):
	case c.guesses.Exhausted(guess), c.guesses.Crowded(guess):
		return false, true, errGuessing
	case good == "":
		return false, false, nil
	case hmac.Equal([]byte(good), []byte(signed)):
		return true, true, nil
	}
	c.guesses.Count(guess)
	return false, true, nil
}

func (c *checker) learn(l links.Link, guess users.Guess, signed string, right bool) {
	if !right {
		c.guesses.Lock()
		defer c.guesses.Unlock()
		c.guesses.Count(guess)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.good) >= links.MaxLinks { // most have ended
		clear(c.good)
	}
	c.good[l.ID()] = signed
}
