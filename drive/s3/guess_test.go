package s3

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/drive/users"
)

func TestGuessingIsSlow(t *testing.T) {
	const guesser, other, wrong = "192.0.2.1:1", "192.0.2.2:1", "SignatureDoesNotMatch"
	for _, c := range []struct{ secret, rightAtTheGuesser string }{
		{"password1234", "SlowDown"},
		{"9f86d081884c7d659a2feaa0", ""},
		{must(users.AddS3Key(t.TempDir()+"/users", "anna", users.Scope{})).Secret, ""},
	} {
		s := serve(t)
		must(0, users.SetS3Key(s.users, "admin", "admin", c.secret))
		from := func(address string, r *http.Request) string {
			w := httptest.NewRecorder()
			r.RemoteAddr = address
			must(s.server.Load().Serve(w, r))
			var e struct{ Code string }
			must(0, xml.Unmarshal(w.Body.Bytes(), &e))
			return e.Code
		}
		signed := func(secret string) *http.Request {
			s.key = users.Key{ID: "admin", Secret: secret}
			return s.sign(httptest.NewRequest("GET", "http://s3.test/", nil))
		}
		form := func(signature string) *http.Request {
			fields := map[string]string{"AWSAccessKeyId": "admin", "policy": "e30=", "signature": signature}
			return s.request("POST /pot", formBody(fields, ""), "Content-Type", formType)
		}
		synctest.Test(t, func(*testing.T) {
			for range 30 { // a damaged link is one guess
				s.same(from(guesser, signed("old")), wrong)
			}
			for i := range 4 {
				s.same(from(guesser, signed(fmt.Sprint("guess", i))), wrong)
				s.same(from(guesser, form(fmt.Sprint("guess", i))), wrong)
			}
			s.same(from(guesser, signed(c.secret)), "")
			s.same(from(guesser, signed("tenth")), wrong)
			s.restart()
			s.same(from(guesser, signed("more")), "SlowDown")
			s.same(from(guesser, form("more")), "SlowDown")
			s.same(from(guesser, signed(c.secret)), c.rightAtTheGuesser)
			s.same(from(other, signed(c.secret)), "")
			time.Sleep(7 * time.Second)
			s.same(from(guesser, signed(c.secret)), "")
		})
	}
}
