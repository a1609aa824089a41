package access

import (
	"os"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/door"
)

func TestOnlyTheCopyOfAFolderIsAbandonedAndOnlyAfterADay(t *testing.T) {
	top := t.TempDir()
	for name, want := range map[string]bool{TreePrefix + "x": true, OldPrefix + "x": false, TempPrefix + "x": false, "tree-x": false} {
		if err := os.Mkdir(top+"/"+name, 0o700); err != nil {
			t.Fatal(err)
		}
		info, err := os.Lstat(top + "/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if abandonedTree(info, time.Now()) || abandonedTree(info, time.Now().Add(staleAfter+time.Hour)) != want {
			t.Errorf("%s: want %t after a day, and false before", name, want)
		}
	}
}

func TestOnlyACopyForTheTrashIsAbandonedAmongOldNames(t *testing.T) {
	top := t.TempDir()
	for name, want := range map[string]bool{KeptPrefix() + "x": true, door.ExpiringPrefix() + "x": false, Aside("x"): false} {
		if err := os.WriteFile(top+"/"+name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		info, err := os.Lstat(top + "/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if abandonedKept(info, time.Now()) || abandonedKept(info, time.Now().Add(2*deadAfter)) != want {
			t.Errorf("%s: want %t later, and false at once", name, want)
		}
	}
}
