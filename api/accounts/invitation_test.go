package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
)

func hasPassword(t *testing.T, s Store, name, password string) bool {
	t.Helper()
	a, err := s.Get(t.Context(), name)
	must(t, err)
	return bcrypt.CompareHashAndPassword([]byte(a.Hash), []byte(password)) == nil
}

func TestAnInvitationWorksOnce(t *testing.T) {
	const name = "蜜?>>~" // its base64 has a hyphen
	ctx, s := t.Context(), Store{registrytest.New()}
	token, _, err := s.AddInvited(ctx, name, "/", []Folder{{Path: "/a"}})
	entry, getErr := s.Registry.Get(ctx, keyOf(name))
	must(t, err, getErr)
	if strings.Count(token, "-") < 2 || strings.Contains(string(entry.Value), token[len(token)-26:]) {
		t.Fatalf("token %s, stored %s", token, entry.Value)
	}
	for _, bad := range []string{"", "seven 7", "with a\nline", "\xff2345678", strings.Repeat("蜜", 25)} {
		if _, err := s.AcceptInvitation(ctx, token, bad); honeyant.KindOf(err) != honeyant.Invalid {
			t.Errorf("the password %q: %v", bad, err)
		}
	}
	errs := make([]error, 3)
	var visitors sync.WaitGroup
	for i := range errs {
		visitors.Go(func() { _, errs[i] = s.AcceptInvitation(ctx, token, fmt.Sprint("password ", i)) })
	}
	visitors.Wait()
	first := slices.Index(errs, nil)
	for i, err := range errs {
		if i != first && !errors.Is(err, ErrNoInvitation) {
			t.Errorf("visitor %d: %v", i, err)
		}
	}
	if !hasPassword(t, s, name, fmt.Sprint("password ", first)) {
		t.Errorf("the password is not that of visitor %d", first)
	}
}

func TestWhatEndsAnInvitation(t *testing.T) {
	for event, happen := range map[string]func(context.Context, Store) error{
		"a week":     func(context.Context, Store) error { time.Sleep(invitationLife); return nil },
		"withdrawal": func(ctx context.Context, s Store) error { return s.WithdrawInvitation(ctx, "anna") },
		"a reset":    func(ctx context.Context, s Store) error { return s.SetPassword(ctx, "anna", "x") },
		"her change": func(ctx context.Context, s Store) error { return s.ChangePassword(ctx, "anna", "old", "new password") },
		"damage":     func(ctx context.Context, s Store) error { return s.Registry.Put(ctx, keyOf("anna"), []byte("{")) },
		"a later anna": func(ctx context.Context, s Store) error {
			return errors.Join(s.Remove(ctx, "anna"), s.Add(ctx, "anna", ""))
		},
		"a newer one": func(ctx context.Context, s Store) error {
			_, _, err := s.RenewInvitation(ctx, "anna")
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, s := t.Context(), Store{registrytest.New()}
			hash, err := bcrypt.GenerateFromPassword([]byte("old"), bcrypt.MinCost)
			must(t, err, s.Registry.Put(ctx, keyOf("anna"), fmt.Appendf(nil, `{"name":"anna","hash":%q}`, hash)))
			token, _, err := s.RenewInvitation(ctx, "anna")
			name, lookErr := s.Invited(ctx, token)
			must(t, err, lookErr)
			if name != "anna" || !hasPassword(t, s, "anna", "old") {
				t.Fatalf("it invites %q, or has ended the old password", name)
			}
			must(t, happen(ctx, s))
			if _, err := s.AcceptInvitation(ctx, token, "too late for it"); !errors.Is(err, ErrNoInvitation) {
				t.Errorf("after %s: %v", event, err)
			}
		})
	}
}

func TestATokenInvitesNobodyElse(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	token, _, err := s.AddInvited(ctx, "anna", "/", nil)
	_, _, ottoErr := s.AddInvited(ctx, "otto", "/", nil)
	must(t, err, ottoErr, s.Add(ctx, "eve", ""))
	name, secret, _ := strings.Cut(token, "-")
	for _, guess := range []string{"", "-", name, name + "-", secret, token[:len(token)-1], token + "A", "b3R0bw-" + secret, "ZXZl-", "bm8-" + secret, "OmxpbWl0ZWQ-"} {
		if name, err := s.Invited(ctx, guess); name != "" || !errors.Is(err, ErrNoInvitation) {
			t.Errorf("%q: %q, %v", guess, name, err)
		}
	}
}

func TestAChangeNeedsThePasswordThatTheColonyHas(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	must(t, s.Add(ctx, "anna", "old"), s.ChangePassword(ctx, "anna", "old", "the second"))
	stale := s.ChangePassword(ctx, "anna", "old", "the third")
	kept := hasPassword(t, s, "anna", "the second")
	must(t, s.SetAdmin(ctx, "anna", true), s.Remove(ctx, "anna"))
	removed := s.ChangePassword(ctx, "anna", "the second", "the third")
	must(t, s.Add(ctx, "anna", ""))
	none := s.ChangePassword(ctx, "anna", "", "the third")
	if !kept || !errors.Is(stale, ErrWrongPassword) || !errors.Is(removed, ErrWrongPassword) || !errors.Is(none, ErrWrongPassword) {
		t.Errorf("kept %t; %v; %v; %v", kept, stale, removed, none)
	}
	if listed(t, s).Accounts[0].Admin {
		t.Error("the later anna is an administrator")
	}
}

func TestLimitLocksNobodyOutWhereverItDies(t *testing.T) {
	for allowed, finished := 0, false; !finished; allowed++ {
		ctx, s := t.Context(), Store{registrytest.New()}
		must(t, s.Add(ctx, "anna", "", "/a"), s.Add(ctx, "otto", "", "/o"), s.Add(ctx, "gone", "", "/a"), s.Remove(ctx, "gone"))
		calls := 0
		dying := Store{registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			calls++
			if calls > allowed {
				return errors.New("killed")
			}
			return s.Registry.Call(ctx, method, params, result)
		}}}
		finished = dying.Limit(ctx) == nil
		keep := func(all All) bool {
			return slices.Equal(all.FoldersOf("anna"), []Folder{{Path: "/a"}}) && slices.Equal(all.FoldersOf("otto"), []Folder{{Path: "/o"}})
		}
		if all := listed(t, s); !all.Open() && !keep(all) {
			t.Fatalf("after %d calls: %+v", allowed, all)
		}
		must(t, s.Limit(ctx), s.Add(ctx, "later", "", "/a"), s.Limit(ctx))
		if all := listed(t, s); all.Open() || !keep(all) || len(all.FoldersOf("later"))+len(all.FoldersOf("gone")) > 0 {
			t.Fatalf("repeated after %d calls: %+v", allowed, all)
		}
	}
}
