package accounts

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// listed returns everybody without dates, and without the random IDs, which only users may have.
func listed(t *testing.T, s Store) All {
	t.Helper()
	all, err := s.List(t.Context())
	must(t, err)
	for i, a := range all.Accounts {
		if (a.ID == "") != (a.Removed || IsGroup(a.Name)) {
			t.Errorf("%s has the ID %q", a.Name, a.ID)
		}
		all.Accounts[i].ID = ""
		all.Accounts[i].Since, all.Accounts[i].DriveDates, all.Accounts[i].FolderDates = time.Time{}, nil, nil
		if len(a.Drives()) == 0 {
			all.Accounts[i].Only = nil
		}
	}
	return all
}

func TestChangesAtTheSameTimeAreAllKept(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	var group sync.WaitGroup
	added := make([]error, 20)
	for i := range added {
		group.Go(func() {
			added[i] = s.Add(ctx, "anna/ü", "")
			if err := s.AddKey(ctx, "anna/ü", NewS3Key(nil, false)); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	a, err := s.Get(ctx, "anna/ü")
	if err != nil || len(a.Keys) != len(added) || !slices.Contains(added, nil) {
		t.Errorf("%d keys, %v, %v", len(a.Keys), err, added)
	}
	if err := s.Add(ctx, "anna/ü", "other"); !errors.Is(err, honeyant.Exist) {
		t.Error(err)
	}
}

// The command dies before each of its writes in turn.
func TestLosingTheLastFolderOpensNothing(t *testing.T) {
	for name, lose := range map[string]func(context.Context, Store) error{
		"folder": func(ctx context.Context, s Store) error { return s.RemoveFolder(ctx, "anna", "/anna") },
		"user":   func(ctx context.Context, s Store) error { return s.Remove(ctx, "anna") },
	} {
		for writes, done := 0, false; !done; writes++ {
			ctx, s := t.Context(), Store{registrytest.New()}
			must(t, s.Add(ctx, "anna", ""), s.SetFolder(ctx, "anna", Folder{Path: "/anna"}))
			left := writes
			done = lose(ctx, Store{registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
				if method == "registry.put" {
					left--
				}
				if left < 0 {
					return honeyant.Unavailable
				}
				return s.Registry.Call(ctx, method, params, result)
			}}}) == nil
			if all := listed(t, s); !all.Limited || done == (len(all.Accounts[0].Folders) > 0) {
				t.Fatalf("%s, after %d writes: %+v", name, writes, all)
			}
		}
	}
}

func TestALostAnswerIsNoRefusal(t *testing.T) {
	r := registrytest.New()
	s := Store{registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
		if method == "registry.put" { // it is sent again, and meets its own work
			must(t, r.Call(ctx, method, params, result))
		}
		return r.Call(ctx, method, params, result)
	}}}
	must(t, s.Add(t.Context(), "anna", "secret"), s.Remove(t.Context(), "anna"))
}

func TestWhatCannotBeALineIsRefused(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	must(t, s.Add(ctx, "anna", ""))
	for i, err := range []error{
		s.Add(ctx, "", "x"), s.Add(ctx, "a:b", "x"), s.Add(ctx, "a\nb", "x"), s.Add(ctx, "\xff", "x"), s.Add(ctx, strings.Repeat("a", 65), "x"),
		s.Add(ctx, Everybody, "x"), s.Add(ctx, "otto", strings.Repeat("x", 73)), s.SetPassword(ctx, "anna", ""),
		s.AddKey(ctx, Anonymous, NewS3Key(nil, false)), s.AddKey(ctx, "anna", NewS3Key([]string{"a/b"}, false)),
		s.AddKey(ctx, "anna", Key{Kind: SSH, ID: "x", Public: "ssh-ed25519 AAAA\notto:hash"}),
		s.SetFolder(ctx, "anna", Folder{Path: "/a\nb"}), s.SetFolder(ctx, "anna", Folder{Path: "/../etc"}),
		s.SetFolder(ctx, Anonymous, Folder{Path: "/{user}"}), s.SetFolder(ctx, "anna", Folder{Path: "/" + strings.Repeat("a", registry.MaxValue)}),
	} {
		if !errors.Is(err, honeyant.Invalid) {
			t.Errorf("%d: %v", i, err)
		}
	}
	for i, err := range []error{
		s.SetPassword(ctx, "ana", "x"), s.Remove(ctx, "ana"), s.SetFolder(ctx, "ana", Folder{Path: "/a"}), s.RemoveKey(ctx, "anna", "x"), s.RemoveFolder(ctx, "anna", "/a"),
	} {
		if !errors.Is(err, honeyant.NotExist) {
			t.Errorf("%d: %v", i, err)
		}
	}
	if all := listed(t, s); !reflect.DeepEqual(all, All{Accounts: []Account{{Name: "anna"}}}) {
		t.Errorf("%+v", all)
	}
}

func TestADamagedEntryOpensNothingAndCanBeRemoved(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	must(t, s.Add(ctx, "anna", ""), s.Registry.Put(ctx, Prefix+"otto", []byte(`{"name":"anna"}`)))
	if all := listed(t, s); !all.Limited || len(all.Accounts) != 1 || !slices.Equal(all.Damaged, []string{"otto"}) {
		t.Errorf("%+v", all)
	}
	must(t, s.Remove(ctx, "otto"))
	if all := listed(t, s); !all.Limited || all.Damaged != nil {
		t.Errorf("%+v", all)
	}
}

func TestAnInvitationMakesOnlyWhatIsMissing(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	for _, c := range []struct {
		doors         FrontEnds
		password, key bool
	}{{FrontEnds{S3: true}, false, true}, {FrontEnds{S3: true, Dav: true}, true, false}, {FrontEnds{Dav: true, S3: true, SFTP: true}, false, false}} {
		made, err := s.Invite(ctx, "anna", c.doors)
		if err != nil || (made.Password != "") != c.password || (made.Key != nil) != c.key {
			t.Errorf("%+v: %+v, %v", c, made, err)
		}
	}
	must(t, s.Remove(ctx, "anna"))
	if _, err := s.Invite(ctx, "anna", FrontEnds{Dav: true}); !strings.Contains(fmt.Sprint(err), "was removed") {
		t.Error(err)
	}
}

func TestAnImportUndoesNoRemoval(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	key, later := NewS3Key(nil, false), NewS3Key(nil, true)
	first := All{Limited: true, Accounts: []Account{
		{Name: "anna", Hash: "a1", Keys: []Key{key}}, {Name: "bert", Hash: "b1"}, {Name: "eve", Removed: true, Revoked: true}, {Name: "otto", Hash: "o1"}}}
	for range 2 {
		notes, err := s.Import(ctx, first)
		if all := listed(t, s); err != nil || notes != nil || !reflect.DeepEqual(all, first) {
			t.Fatalf("%+v, %q, %v", all, notes, err)
		}
	}
	must(t, s.Remove(ctx, "otto"), s.RemoveKey(ctx, "anna", key.ID))
	notes, err := s.Import(ctx, All{Accounts: []Account{
		{Name: "anna", Hash: "a1", Keys: []Key{key}}, {Name: "bert", Hash: "b2", Keys: []Key{later}}, {Name: "eve", Hash: "e2"}, {Name: "otto", Hash: "o2"}}})
	want := All{Limited: true, Accounts: []Account{{Name: "anna", Hash: "a1", Revoked: true}, {Name: "bert", Hash: "b1", Keys: []Key{later}},
		{Name: "eve", Removed: true, Revoked: true}, {Name: "otto", Removed: true, Revoked: true}}}
	if all := listed(t, s); err != nil || len(notes) != 4 || !reflect.DeepEqual(all, want) {
		t.Errorf("%+v, %q, %v", all, notes, err)
	}
}

func TestAnImportGivesANewUserNoPasswordOfARemovedOne(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	must(t, s.Add(ctx, "otto", "old"), s.Remove(ctx, "otto"), s.Add(ctx, "otto", ""))
	notes, err := s.Import(ctx, All{Accounts: []Account{{Name: "otto", Hash: "o1"}}})
	if all := listed(t, s); err != nil || len(notes) != 1 || all.Accounts[0].CanLogIn() {
		t.Errorf("%+v, %q, %v", all, notes, err)
	}
}

func TestALaterUserOfANameHasAnotherID(t *testing.T) {
	ctx, s := t.Context(), Store{registrytest.New()}
	id := func() string {
		a, err := s.Get(ctx, "anna")
		must(t, err)
		return a.ID
	}
	must(t, s.Add(ctx, "anna", ""))
	first := id()
	must(t, s.AddKey(ctx, "anna", NewS3Key(nil, false)))
	if id() != first {
		t.Error("a new key has changed the ID")
	}
	must(t, s.Remove(ctx, "anna"), s.Add(ctx, "anna", ""))
	if id() == first {
		t.Error("the new user has the ID of the removed one")
	}
}
