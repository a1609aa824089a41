package snapshot_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/meta"
)

const (
	s3Rules  = "user.honeyant.s3.lifecycle"
	s3Policy = "user.honeyant.s3.policy"
	s3CORS   = "user.honeyant.s3.cors"
)

// wantXattrs compares the extended attributes of a directory with sorted pairs "name=value".
func wantXattrs(t *testing.T, r *rig, dir string, want ...string) {
	t.Helper()
	leader, ino := r.c.Leader.Direct(), r.stat(dir).Ino
	list, err := meta.Do(t.Context(), leader, &meta.ListXattr{Volume: vol, Ino: ino})
	r.ok(err)
	var got []string
	for _, name := range list.Names {
		x, err := meta.Do(t.Context(), leader, &meta.GetXattr{Volume: vol, Ino: ino, Name: name})
		r.ok(err)
		got = append(got, name+"="+string(x.Value))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", dir, got, want)
	}
}

func TestARestoreRevivesNoSettingsOfAnS3Bucket(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		set := func(dir, name, value string) {
			r.do(&meta.SetXattr{Volume: vol, Ino: r.stat(dir).Ino, Name: name, Value: []byte(value)})
		}
		r.ok(errors.Join(r.a.Mkdir("s3"), r.a.Mkdir("s3/logs")))
		save(t, r.a, "s3/logs/f", pattern(100, 1))
		for _, name := range []string{"user.colour", s3Rules, s3Policy, s3CORS} {
			set("s3/logs", name, "old")
		}
		r.create("s3", "one")
		r.do(&meta.RemoveXattr{Volume: vol, Ino: r.stat("s3/logs").Ino, Name: s3Policy})
		set("s3/logs", s3Rules, "new")

		got := r.brings(snapshot.Wanted{Path: "s3/logs", Name: "one", To: "rescued"}, honeyant.Other)
		wantXattrs(t, r, "rescued", "user.colour=old")
		if len(got.Notes) != 1 || !strings.Contains(got.Notes[0], `"rescued"`) {
			t.Errorf("the restore says %q", got.Notes)
		}
		for _, top := range []string{"s3/logs", "s3"} {
			r.brings(snapshot.Wanted{Path: top, Name: "one", Replace: true}, honeyant.Other)
			wantXattrs(t, r, "s3/logs", "user.colour=old", s3CORS+"=old")
		}
		removeAll(t, r.a, "s3")
		r.brings(snapshot.Wanted{Path: "s3/logs/f", Name: "one"}, honeyant.Other)
		wantXattrs(t, r, "s3/logs", "user.colour=old")
	})
}

// A rule or a policy from after the snapshot would expire or publish the files that come back.
func TestARestoreKeepsNoNewerSettingsOfAnS3Bucket(t *testing.T) {
	run(t, func(t *testing.T, r *rig) {
		r.ok(r.a.Mkdir("logs"))
		save(t, r.a, "logs/f", pattern(100, 1))
		r.create("logs", "one")
		for _, name := range []string{s3Rules, s3Policy} {
			r.do(&meta.SetXattr{Volume: vol, Ino: r.stat("logs").Ino, Name: name, Value: []byte("new")})
		}
		got := r.brings(snapshot.Wanted{Path: "logs", Name: "one", Replace: true}, honeyant.Other)
		wantXattrs(t, r, "logs")
		if !slices.ContainsFunc(got.Notes, func(note string) bool { return strings.Contains(note, "S3 settings") }) {
			t.Errorf("the restore says %q", got.Notes)
		}
	})
}
