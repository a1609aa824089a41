package sharing

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/wait"
)

// The colony's silence ends transfers, but an election does not. Their number adds no questions.
func TestTransfersNeedTheColonysWord(t *testing.T) {
	for name, fail := range map[string]func(context.Context) error{
		"refuses": func(context.Context) error { return honeyant.E("", honeyant.Unavailable, "", nil) },
		"hangs":   func(ctx context.Context) error { return wait.For(ctx, 10*time.Second) },
	} {
		synctest.Test(t, func(t *testing.T) {
			colony, mount := links.Store{Registry: registrytest.New()}, t.TempDir()
			dir, err := os.Open(mount)
			if err != nil {
				t.Fatal(err)
			}
			defer dir.Close()
			l, err := colony.Add(t.Context(), links.Request{Drive: "/", Mount: mount, File: dir, Operator: true})
			if err != nil {
				t.Fatal(err)
			}
			var cutOff atomic.Bool
			var asked atomic.Int64
			store := links.Store{Registry: registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
				if method != "dir.paths" { // the second half of the same question
					asked.Add(1)
				}
				for cutOff.Load() {
					if err := fail(ctx); err != nil {
						return err
					}
				}
				return colony.Registry.Call(ctx, method, params, result)
			}}}
			var confirmed context.Context
			for range 50 {
				ctx, leave := watchers.join(store, l)
				defer leave()
				confirmed = ctx
			}
			time.Sleep(time.Minute)
			if n := asked.Load(); n > 60 {
				t.Errorf("%s: %d questions in a minute", name, n)
			}
			cutOff.Store(true)
			time.Sleep(askDeadline)
			cutOff.Store(false)
			time.Sleep(time.Minute)
			if confirmed.Err() != nil {
				t.Errorf("%s: a short outage ends transfers", name)
			}
			cutOff.Store(true)
			time.Sleep(confirmDeadline + time.Second)
			if confirmed.Err() == nil {
				t.Errorf("%s: transfers go on without the colony", name)
			}
		})
	}
	if len(watchers.byLink) > 0 {
		t.Error("watchers are left")
	}
}

func TestATransferEndsAtItsExpiryWithoutTheColony(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := registry.Client{Call: func(context.Context, string, any, any) error { return honeyant.E("", honeyant.Unavailable, "", nil) }}
		confirmed, leave := watchers.join(links.Store{Registry: silent}, links.Link{Expires: time.Now().Add(2 * time.Second)})
		defer leave()
		time.Sleep(3 * time.Second)
		if confirmed.Err() == nil {
			t.Error("it goes on")
		}
	})
}

func locked(t *testing.T) links.Link {
	hash, err := bcrypt.GenerateFromPassword([]byte("right"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return links.Link{Token: "token", Hash: string(hash)}
}

func TestGuessesThatComeTogetherAreNotAllTried(t *testing.T) {
	for _, usedBefore := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := &checker{turn: make(chan struct{}, 1), guesses: users.GuessAt(t.TempDir()), good: map[string]string{}}
			l, guesser, guest := locked(t), Client{Address: netip.MustParseAddr("192.0.2.1")}, Client{Address: netip.MustParseAddr("192.0.2.2")}
			opens := func(from Client) bool {
				right, _ := c.check(t.Context(), l, from, "right")
				return right
			}
			if usedBefore && !opens(guest) {
				t.Fatal("the right password is refused")
			}
			var all sync.WaitGroup
			var tried atomic.Int64
			for i := range 100 {
				all.Go(func() {
					right, err := c.check(t.Context(), l, guesser, fmt.Sprint(i))
					if right || err == nil {
						tried.Add(1)
					}
				})
			}
			all.Wait()
			if tried.Load() != 10 || opens(guesser) || !opens(guest) {
				t.Errorf("%d guesses were tried, or the wrong client waits", tried.Load())
			}
			time.Sleep(time.Minute)
			if !opens(guesser) {
				t.Error("the guesses are never forgiven")
			}
		})
	}
}

func TestPasswordsNeedHTTPS(t *testing.T) {
	r := httptest.NewRequest(http.MethodPost, "/", nil)
	r.SetBasicAuth("", "right")
	r.Header.Set("X-Drive", "1")
	v := &visit{w: httptest.NewRecorder(), r: r, link: locked(t)}
	if v.admit() != errNoHTTPS || v.unlock() != errNoHTTPS {
		t.Error("a password is taken in the clear")
	}
}

func TestStrangersLeavePlacesForUsers(t *testing.T) {
	p := &placeCounts{taken: map[string]int{}}
	var leaves []func()
	fill := func(user, token string) (n int) {
		for {
			leave, err := p.take(links.Link{User: user, Token: user + token})
			if err != nil {
				return n
			}
			leaves = append(leaves, leave)
			n++
		}
	}
	first, second := fill("anna", "1"), fill("anna", "2")
	for i := range 10 {
		fill(fmt.Sprint(i), "")
	}
	if first != maxOfLink || first+second != maxOfMaker || len(leaves) != maxOfAll {
		t.Errorf("%d, %d, %d in all", first, second, len(leaves))
	}
	for _, leave := range leaves {
		leave()
	}
	if len(p.taken) > 0 {
		t.Error(p.taken)
	}
}

// bcrypt repeats a password with a zero byte after it, so the repeated one has the same hash.
func TestALookalikeOfThePasswordLocksNobodyOut(t *testing.T) {
	c := &checker{turn: make(chan struct{}, 1), guesses: users.GuessAt(t.TempDir()), good: map[string]string{}}
	l := locked(t)
	for _, password := range []string{"right\x00right", "right"} {
		right, err := c.check(t.Context(), l, Client{}, password)
		if right != (password == "right") || err != nil {
			t.Errorf("%q: %t, %v", password, right, err)
		}
	}
}

func TestMadeUpTokensCostTheLeaderLittleAndDelayNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		colony, mount := links.Store{Registry: registrytest.New()}, t.TempDir()
		dir, err := os.Open(mount)
		if err != nil {
			t.Fatal(err)
		}
		defer dir.Close()
		l, err := colony.Add(t.Context(), links.Request{Drive: "/", Mount: mount, File: dir, Operator: true})
		if err != nil {
			t.Fatal(err)
		}
		const roundTrip = 10 * time.Millisecond
		var asked atomic.Int64
		door := Handler{Colony: &access.Colony{Dir: "/", Registry: registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			asked.Add(1)
			time.Sleep(roundTrip)
			return colony.Registry.Call(ctx, method, params, result)
		}}}}
		defer func(old *questionQueue) { questions = old }(questions)
		questions = newQuestionQueue(users.GuessAt(mount))
		guesser, guest := Client{Address: netip.MustParseAddr("192.0.2.1")}, Client{Address: netip.MustParseAddr("192.0.2.2")}
		flood, stop := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for range 200 {
			all.Go(func() {
				for flood.Err() == nil {
					door.find(flood, guesser, strings.Repeat("a", len(l.Token)))
				}
			})
		}
		time.Sleep(10 * time.Second)
		began := time.Now() // of the simulated clock
		_, err = door.find(t.Context(), guest, l.Token)
		if err != nil || time.Since(began) > 2*roundTrip || asked.Load() > 150 { // one for the link, and one for its folder
			t.Errorf("the guest gets %v after %v; the leader was asked %d times", err, time.Since(began), asked.Load())
		}
		stop()
		all.Wait()
		if _, err := door.find(t.Context(), guesser, l.Token); err != nil {
			t.Errorf("a guest with the guesser's address gets %v", err)
		}
	})
}
