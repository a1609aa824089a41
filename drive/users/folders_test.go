package users

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := t.TempDir() + "/users"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestConcurrentChangesAllHold(t *testing.T) {
	const n = 12
	text := ""
	for i := range n {
		text += fmt.Sprintf("old%d s3:ID%[1]d:secret\n", i)
	}
	path := fileWith(t, text)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			was, err := Remove(path, fmt.Sprint("old", i))
			if _, addErr := AddS3Key(path, "new", Scope{}); !was || err != nil || addErr != nil {
				t.Error(was, err, addErr)
			}
		})
	}
	all.Wait()
	if keys, err := Keys(path); err != nil || len(keys) != n || strings.Contains(fmt.Sprint(keys), "old") {
		t.Error(keys, err)
	}
}

func TestReadersCannotHoldUpAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := fileWith(t, "")
		reader, err := os.Open(path)
		if err == nil {
			defer reader.Close()
			err = syscall.Flock(int(reader.Fd()), syscall.LOCK_SH)
		}
		if err == nil {
			_, err = AddS3Key(path, "anna", Scope{})
		}
		if err != nil {
			t.Error(err)
		}
	})
}

func TestOddLinesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"anna s3:ID:secret:rw/photos # note":  "comment on a line of its own",
		"anna s3:ID:secret:ro/photos,backup":  "separate buckets by /",
		"anna ssh-ed25519 AAAA anna@laptop":   "--ssh FILE",
		"anna ssh:nonsense":                   "--ssh FILE",
		"anna":                                "lets nobody in",
		"anna write:/srv":                     "NAME writes:DIRECTORY",
		"anna writes /srv":                    "NAME writes:DIRECTORY",
		"anna writes:srv":                     "whole path",
		"anna writes:/srv # hers":             "comment",
		"everybody writes:/home/{users}":      "whole name",
		"\ufeffanna s3:A:a\r\ufeffo s3:B:b\r": "",
	} {
		path := fileWith(t, text)
		faults, err := Faults(path)
		if err != nil || (len(faults) > 0) != (want != "") || !strings.Contains(fmt.Sprint(faults), want) {
			t.Errorf("%q: %q, %v", text, faults, err)
		}
		if folders, limited, _ := Folders(path); len(folders) > 0 || limited != strings.Contains(text, "write") {
			t.Errorf("%q gives %v, limited %v", text, folders, limited)
		}
		if keys, _ := Keys(path); want == "" && (len(keys) != 2 || keys[1].User != "o") {
			t.Errorf("%q gives %v", text, keys)
		}
	}
}

func TestRemovingTheLastFolderOpensNothing(t *testing.T) {
	path := fileWith(t, "anna writes:/srv/anna\n")
	f := Open(path)
	keeps := f.KeepsFolders("anna", "/srv")
	if err := SetFolder(path, Folder{User: "anna", Path: "/srv/more"}); err != nil || !keeps() {
		t.Errorf("one more folder ends sessions: %v", err)
	}
	if was, err := Remove(path, "anna"); !was || err != nil || keeps() {
		t.Error(was, err, keeps())
	}
	if folders, limited, err := f.Folders("otto"); len(folders) > 0 || !limited || err != nil {
		t.Error(folders, limited, err)
	}
}

func TestRecordingTheDrivesEndsOnlySessionsAtOthers(t *testing.T) {
	path := fileWith(t, "anna:"+stranger+"\n")
	f := Open(path)
	own, other := f.KeepsFolders("anna", "/family"), f.KeepsFolders("anna", "/work")
	if err := Record(path, Drives{Dirs: []string{"/family"}}, time.Time{}); err != nil || !own() || other() {
		t.Error(err, own(), other())
	}
}

func TestANameCannotChooseItsFolder(t *testing.T) {
	f := Open(fileWith(t, "everybody writes:/home/{user}\n"))
	for name, want := range map[string]int{"anna": 1, "": 0, ".": 0, "..": 0, "anna/private": 0} {
		if folders, _, err := f.Folders(name); len(folders) != want || err != nil {
			t.Errorf("%q has %v, %v", name, folders, err)
		}
	}
}

func TestWatchEndsOnlyWhatStillRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, ended := time.Now(), make(chan time.Duration, 2)
		valid := func() bool { return time.Since(began) < time.Minute }
		defer Watch(valid, func() { ended <- time.Since(began) })()
		stop := Watch(valid, func() { ended <- 0 })
		time.Sleep(time.Second)
		stop()
		time.Sleep(time.Hour)
		if at := <-ended; at < time.Minute || at > time.Minute+time.Second || len(ended) > 0 {
			t.Error(at, len(ended))
		}
	})
}
