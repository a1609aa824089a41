package accounts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/internal/feature"
)

// olderColony has the entries that 0.8.0 wrote. Its daemon dies after a number of calls.
func olderColony(t *testing.T, level uint32, entries map[string]string) (_ Store, dying func(calls int) Store) {
	r := registrytest.New()
	for key, value := range entries {
		must(t, r.Put(t.Context(), key, []byte(value)))
	}
	dying = func(calls int) Store {
		return Store{registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			calls--
			switch {
			case calls < 0:
				return errors.New("killed")
			case method == "upgrade.state":
				return json.Unmarshal(fmt.Appendf(nil, `{"level":%d}`, level), result)
			}
			return r.Call(ctx, method, params, result)
		}}}
	}
	return dying(1 << 20), dying
}

func reachOf(t *testing.T, s Store, dirs ...string) map[string][]string {
	all, reached := listed(t, s), map[string][]string{}
	for _, a := range all.Accounts {
		for _, dir := range dirs {
			if !IsGroup(a.Name) && all.Reaches(a, dir) {
				reached[a.Name] = append(reached[a.Name], dir)
			}
		}
	}
	return reached
}

func TestConvertedUsersKeepTheirDrivesAndGainNone(t *testing.T) {
	for _, c := range []struct {
		boss, everybody string
		want            map[string][]string
	}{
		{"", "", map[string][]string{"anna": {"/family", "/work"}, "boss": {"/family", "/work"}, "otto": {"/work"}}},
		{`{"path":"/"}`, `{"path":"/family/{user}"}`, map[string][]string{"anna": {"/family"}, "boss": {"/family", "/work"}}},
	} {
		entries := map[string]string{
			"sites/a.org": `{"name":"a.org","dav":"/family"}`, "sites/sftp": `{"name":"sftp","sftp":"/work"}`, "sites/b.org": "damaged",
			"users/anna": `{"name":"anna","id":"A"}`, "users/otto": `{"name":"otto","id":"O","only":["/work"]}`,
			"users/boss":  `{"name":"boss","id":"B","folders":[` + c.boss + `]}`,
			"users/guest": `{"name":"guest","id":"G","only":["/.honeyant/nowhere"]}`, "users/gone": `{"name":"gone","removed":true}`,
			"users/everybody": `{"name":"everybody","folders":[` + c.everybody + `]}`,
		}
		for _, level := range []uint32{feature.Conversion - 1, feature.Conversion} {
			for calls, finished := 0, false; !finished; calls++ {
				s, dying := olderColony(t, level, entries)
				finished = dying(calls).Convert(t.Context()) == nil
				if got := reachOf(t, s, "/family", "/work"); !reflect.DeepEqual(got, c.want) {
					t.Fatalf("after %d calls: %v", calls, got)
				}
				must(t, s.Convert(t.Context()), s.Registry.Put(t.Context(), "sites/c.org", []byte(`{"name":"c.org","dav":"/later"}`)), s.Convert(t.Context()))
				if got := reachOf(t, s, "/family", "/work", "/later"); !reflect.DeepEqual(got, c.want) {
					t.Fatalf("repeated after %d calls: %v", calls, got)
				}
				mark, err := s.Registry.Get(t.Context(), grantedKey)
				anna, getErr := s.Get(t.Context(), "anna")
				must(t, err, getErr)
				if (mark.Version != 0) != (level == feature.Conversion) || anna.ID != "A" || len(anna.DriveDates) > 0 {
					t.Fatalf("level %d: %+v, %+v", level, mark, anna)
				}
			}
		}
	}
}

func TestAnEntryThatNamesNoDriveHasNone(t *testing.T) {
	s, _ := olderColony(t, feature.Conversion, nil)
	must(t, s.Convert(t.Context()), s.Registry.Put(t.Context(), "users/anna", []byte(`{"name":"anna","id":"A"}`)))
	if got := reachOf(t, s, "/family"); len(got) > 0 {
		t.Error(got)
	}
}

func TestAGrantKeepsItsDateUntilItIsTaken(t *testing.T) {
	s, _ := olderColony(t, feature.Conversion, nil)
	ctx := t.Context()
	anna := func() Account {
		a, err := s.Get(ctx, "anna")
		must(t, err)
		return a
	}
	must(t, s.Add(ctx, "anna", "", "/a"))
	first := anna().DriveDates["/a"]
	must(t, s.SetDrives(ctx, "anna", []string{"/a", "/b"}), s.Limit(ctx), s.SetFolder(ctx, "anna", Folder{Path: "/a"}))
	if a := anna(); first.IsZero() || !a.DriveDates["/a"].Equal(first) || !a.FolderDates["/a"].Equal(first) || !a.FolderDates["/b"].After(first) {
		t.Errorf("%+v", a)
	}
	must(t, s.SetFolder(ctx, "anna", Folder{Path: "/a", ReadOnly: true}), s.SetFolder(ctx, "anna", Folder{Path: "/a"}), s.ForgetDrives(ctx, []string{"/a"}))
	if a := anna(); !a.FolderDates["/a"].After(first) || len(a.DriveDates) != 1 || !reflect.DeepEqual(a.Only, []string{"/b"}) {
		t.Errorf("%+v", a)
	}
}
