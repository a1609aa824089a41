package users_test

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/drive/users"
)

var home = netip.MustParseAddr("192.0.2.1")

func TestWhoMayLogIn(t *testing.T) {
	path := filepath.Join(t.TempDir(), "etc", "users")
	f := users.Open(path)
	check := func(name, password string, want bool) {
		t.Helper()
		if got, err := f.Check(t.Context(), home, name, password); got != want || err != nil {
			t.Errorf("%s with %q: %v, %v, want %v", name, password, got, err, want)
		}
	}
	check("anna", "", false) // no file yet
	if err := users.Set(path, "anna", "first"); err != nil {
		t.Fatal(err)
	}
	for range 2 { // worked out, then remembered
		check("anna", "first", true)
		check("anna", "other", false)
		check("otto", "first", false)
	}
	if err := users.Set(path, "anna", "the second"); err != nil {
		t.Fatal(err)
	}
	check("anna", "first", false)
	check("anna", "the second", true)
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	if was, err := users.Remove(path, "anna"); !was || err != nil {
		t.Errorf("%v, %v", was, err)
	}
	check("anna", "the second", false)
}

func TestAFileOfHtpasswdIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	text := "# people\n" + cheap + "broken\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if names, err := users.Names(path); strings.Join(names, " ") != "anna" || err != nil {
		t.Errorf("%v, %v", names, err)
	}
	if ok, err := users.Open(path).Check(t.Context(), home, "anna", "secret"); !ok || err != nil {
		t.Errorf("%v, %v", ok, err)
	}
}

func TestAFileKeepsWhatPeopleWroteIntoIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	written := "\ufeff# the family\r\n anna : " + strings.TrimPrefix(strings.TrimSpace(cheap), "anna:") + "\r\n#eva:" + "away until May\r\n\r\nold:$apr1$abcdefgh$0123456789\r\n"
	if err := os.WriteFile(path, []byte(written), 0o600); err != nil {
		t.Fatal(err)
	}
	if ok, err := users.Open(path).Check(t.Context(), home, "anna", "secret"); !ok || err != nil {
		t.Errorf("%v, %v", ok, err)
	}
	faults, err := users.Faults(path)
	if err != nil || len(faults) != 1 || !strings.Contains(faults[0], "line 5: old cannot log in: an MD5 hash") {
		t.Errorf("%q, %v", faults, err)
	}
	if err := users.Set(path, "otto", "new"); err != nil {
		t.Fatal(err)
	}
	if was, err := users.Remove(path, "old"); !was || err != nil {
		t.Errorf("%v, %v", was, err)
	}
	text, err := os.ReadFile(path)
	if lines := strings.Split(string(text), "\n"); err != nil || len(lines) != 7 || lines[5] != "# named at: old:" || lines[0] != "# the family" || lines[2] != "#eva:away until May" || !strings.HasPrefix(lines[4], "otto:$2") {
		t.Errorf("%q, %v", text, err)
	}
}

// htpasswd -nbB anna secret, which is quicker to work out than ours.
const cheap = "anna:$2y$04$XEdvXOIxaddjv1AI0OtMQezM4ur2xAppFB37NXaF9Sv3HGWgSltT6\n"

func TestGuessingIsSlow(t *testing.T) {
	for name, before := range map[string]bool{"somebody is logged in": true, "nobody is": false} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "users")
			if err := os.WriteFile(path, []byte(cheap), 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				f := users.Open(path)
				check := func(from, name, password string, want bool, guessing error) {
					t.Helper()
					if got, err := f.Check(t.Context(), netip.MustParseAddr(from), name, password); got != want || !errors.Is(err, guessing) {
						t.Errorf("%s from %s with %q: %v, %v, want %v, %v", name, from, password, got, err, want, guessing)
					}
				}
				if before {
					check("2001:db8:1::1", "anna", "secret", true, nil)
				}
				for i := range 10 {
					check("2001:db8:2::1", "anna", fmt.Sprint("guess", i), false, nil)
				}
				check("2001:db8:2::1", "anna", "secret", false, users.ErrGuessing)
				check("2001:db8:2::2", "anna", "secret", false, users.ErrGuessing) // one customer has billions of these
				check("2001:db8:1::1", "anna", "secret", true, nil)
				check("2001:db8:2::1", "otto", "guess", false, nil)
				time.Sleep(7 * time.Second)
				check("2001:db8:2::1", "anna", "secret", true, nil)
			})
		})
	}
}

func TestNewNamesAreNoWayRound(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte(cheap), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		f := users.Open(path)
		guesses := 0
		for ; guesses < 1000; guesses++ {
			if _, err := f.Check(t.Context(), home, fmt.Sprint("otto", guesses), "guess"); errors.Is(err, users.ErrGuessing) {
				break
			}
		}
		if guesses < 50 || guesses > 100 {
			t.Errorf("an address had %d guesses at once", guesses)
		}
	})
}

// A phone with the old password, and somebody who tries names, leave the others at the same address
// alone.
func TestNobodyShutsOutWhoIsBeside(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte(cheap+strings.Replace(cheap, "anna", "otto", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		f := users.Open(path)
		check := func(name, password string, want bool, guessing error) {
			t.Helper()
			if got, err := f.Check(t.Context(), home, name, password); got != want || !errors.Is(err, guessing) {
				t.Errorf("%s with %q: %v, %v, want %v, %v", name, password, got, err, want, guessing)
			}
		}
		for range 100 {
			check("anna", "old", false, nil)
		}
		check("anna", "secret", true, nil)
		for i := range 200 {
			f.Check(t.Context(), home, fmt.Sprint("guest", i), "guess")
		}
		check("guest", "guess", false, users.ErrGuessing)
		check("anna", "secret", true, nil)
		check("otto", "wrong", false, users.ErrGuessing) // no more is said of those who are there
		check("otto", "secret", true, nil)
	})
}

func TestNamesThatNoClientCanSay(t *testing.T) {
	for _, name := range []string{"", "a:b", "#a", "a b", "a\nb"} {
		if users.Set(filepath.Join(t.TempDir(), "users"), name, "x") == nil {
			t.Errorf("%q was taken", name)
		}
	}
}

func TestSpellingsOfANameShareTheirGuesses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(path, []byte(cheap), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		f := users.Open(path)
		for i := range 10 {
			_, _ = f.Check(t.Context(), home, "nobody", fmt.Sprint("guess", i))
		}
		if _, err := f.Check(t.Context(), home, "Nobody", "guess"); !errors.Is(err, users.ErrGuessing) {
			t.Errorf("the count tells that the name is no user's: %v", err)
		}
	})
}
