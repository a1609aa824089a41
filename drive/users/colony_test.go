package users

import (
	"crypto/ed25519"
	"reflect"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/api/accounts"
)

func TestAccountsSurviveTheirFile(t *testing.T) {
	public, _ := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	key, err := accounts.SSHKey(ssh.MarshalAuthorizedKey(public))
	if err != nil {
		t.Fatal(err)
	}
	given := time.Date(2027, 1, 2, 3, 4, 5, 6, time.UTC)
	all := accounts.All{Limited: true, Accounts: []accounts.Account{
		{Name: "anna", Hash: stranger, Only: []string{"/home"}, DriveDates: map[string]time.Time{"/home": given}, FolderDates: map[string]time.Time{"/a b": given},
			Successor: true, NamedAt: []string{":8080"}, Keys: []accounts.Key{key, accounts.NewS3Key([]string{"a", "b c"}, true)}, Folders: []accounts.Folder{{Path: "/a b", ReadOnly: true}}},
		{Name: accounts.Everybody, Folders: []accounts.Folder{{Path: "/home/{user}"}}},
	}}
	file := fileWith(t, string(Format(all, "/"))+removedMark+"otto\n")
	all.Accounts = append(all.Accounts, accounts.Account{Name: "otto", Revoked: true, Removed: true})
	got, err := Accounts(file)
	faults, _ := Faults(file)
	if err != nil || faults != nil || !reflect.DeepEqual(got, all) {
		t.Errorf("%+v, %q, %v", got, faults, err)
	}
	folders, limited, err := Open(fileWith(t, string(Format(all, "/srv/colony")))).Folders("anna")
	if err != nil || !limited || len(folders) != 2 || folders[1].Path != "/srv/colony/home/anna" {
		t.Errorf("%+v, %t, %v", folders, limited, err)
	}
}
