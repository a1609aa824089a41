package links

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
)

// withLeader gives the rig a leader, which knows where directories are.
func (r *rig) withLeader() *rig {
	next := r.Registry.Call
	r.Registry.Call = func(ctx context.Context, method string, params, result any) error {
		if method == "dir.paths" {
			paths := result.(*[][]byte)
			for _, dir := range params.([]uint64) {
				*paths = append(*paths, r.pathOf(dir))
			}
			return nil
		}
		return next(ctx, method, params, result)
	}
	r.users = accounts.Store(r.Store)
	return r
}

func (r *rig) pathOf(dir uint64) (found []byte) {
	r.must(filepath.Walk(r.mount, func(name string, info fs.FileInfo, err error) error {
		if err == nil && inodeOf(info) == dir {
			found = []byte(strings.TrimPrefix(name, r.mount))
		}
		return err
	}))
	return found
}

func (r *rig) expectAll(want ...State) {
	r.Helper()
	all, err := r.List(r.Context())
	r.must(err)
	got, err := r.States(r.Context(), r.mount, all)
	if err != nil || !slices.Equal(got, want) {
		r.Errorf("the links are %v, %v; want %v", got, err, want)
	}
}

func (r *rig) move(from, to string) { r.must(os.Rename(r.at(from), r.at(to))) }

func (r *rig) refusesChange(l Link, c Change, want honeyant.Kind) {
	r.Helper()
	_, err := r.Change(r.Context(), l.ID(), c)
	if !errors.Is(err, want) {
		r.Errorf("%+v of %s: %v", c, l.Path, err)
	}
}

func TestALinkFollowsItsFolderWithinItsMakersRights(t *testing.T) {
	r := newRig(t).withLeader()
	r.add("drive/anna/\xff", Request{User: "anna"})
	r.add("drive/anna", Request{Operator: true})
	r.move("drive/anna", "drive/otto/\xfe")
	r.expectAll(Working, Working)
	r.must(r.users.SetFolder(t.Context(), "anna", accounts.Folder{Path: "/drive/anna"}))
	r.expectAll(NoRight, Working)
	r.move("drive/otto", "driver/otto")
	r.expectAll(NoRight, Gone)
}

func TestOnlyALinkByNameTakesAnotherFileAndOnlyInItsFolder(t *testing.T) {
	r := newRig(t).withLeader()
	plain := r.add("drive/anna/a", Request{User: "anna"})
	r.add("drive/anna/a", Request{User: "anna", ByName: true})
	folder := r.add("drive/anna", Request{User: "anna"})
	r.refusesChange(folder, Change{ByName: true}, honeyant.Invalid)
	r.move("drive/anna/a", "drive/anna/a~")
	r.must(os.WriteFile(r.at("drive/anna/a"), nil, 0o644))
	r.expectAll(Replaced, Working, Working)
	_, err := r.Change(t.Context(), plain.ID(), Change{ByName: true})
	r.must(err)
	r.expectAll(Working, Working, Working)
	r.must(os.RemoveAll(r.at("drive/anna")), os.Mkdir(r.at("drive/anna"), 0o755), os.WriteFile(r.at("drive/anna/a"), nil, 0o644))
	r.expectAll(Replaced, Replaced, Replaced)
}

func TestOnlyALivingLinkIsExtended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t).withLeader()
		l := r.add("drive", Request{User: "anna", Collect: true})
		expired := r.add("drive", Request{User: "anna"})
		longer := Change{Until: l.Expires.Add(time.Hour)}
		r.refusesChange(l, Change{Until: l.Expires.Add(-1)}, honeyant.Invalid)
		r.refusesChange(l, Change{Until: l.Created.Add(MaxLife + 1)}, honeyant.Invalid)
		got, err := r.Change(t.Context(), l.ID(), longer)
		if err != nil || got.URL() != l.URL() || !got.Latest().Equal(l.Latest()) {
			t.Errorf("%+v, %v", got, err)
		}
		time.Sleep(DefaultLife)
		r.expectAll(Working)
		r.refusesChange(expired, longer, honeyant.NotExist)
		r.must(r.Remove(t.Context(), l.ID()))
		r.refusesChange(l, longer, honeyant.NotExist)
	})
}

func TestAUsersLinksAreTurnedOffAndOn(t *testing.T) {
	r, ctx := newRig(t).withLeader(), t.Context()
	l := r.add("drive", Request{User: "anna"})
	r.must(r.users.AllowLinks(ctx, "anna", false))
	_, used := r.Confirm(ctx, l.ID())
	_, made := r.try("drive", Request{User: "anna"})
	if !errors.Is(used, honeyant.NotExist) || !errors.Is(made, honeyant.Permission) {
		t.Error(used, made)
	}
	r.add("drive", Request{Operator: true})
	r.expectAll(Off, Working)
	r.must(r.users.AllowLinks(ctx, "anna", true))
	r.expectAll(Working, Working)
}

func TestLinksFromBelowLevel7KeepTheirRules(t *testing.T) {
	r, ctx := newRig(t).withLeader(), t.Context()
	file := r.add("drive/anna/a", Request{User: "anna"})
	inbox := r.add("drive/anna", Request{User: "anna", Collect: true})
	for _, e := range r.entries() { // those have no folder's inode
		r.must(r.Registry.Put(ctx, e.Key, regexp.MustCompile(`,"dir":\d+`).ReplaceAll(e.Value, nil)))
	}
	inbox, err := r.Confirm(ctx, inbox.ID())
	if err != nil || inbox.Dir != 0 || !inbox.Latest().Equal(inbox.Expires) {
		t.Errorf("%+v, %v", inbox, err)
	}
	longer := Change{Until: file.Expires.Add(time.Hour)}
	_, err = r.Change(ctx, file.ID(), longer)
	r.must(err)
	r.expectAll(Working, Working)
	r.refusesChange(inbox, longer, honeyant.Invalid)
	r.refusesChange(file, Change{ByName: true}, honeyant.Invalid)
	r.move("drive/anna", "drive/hidden")
	r.expectAll(Gone, Gone)
}
