//go:build linux && !desk

package main

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/drive/users"
)

func passOn[P any](r registry.Client, method string) func(context.Context, json.RawMessage) (any, error) {
	return func(ctx context.Context, raw json.RawMessage) (answer any, err error) {
		var params P
		if err = json.Unmarshal(raw, &params); err == nil {
			err = r.Call(ctx, method, params, &answer)
		}
		return answer, err
	}
}

// colonyOfUsers is a daemon with a registry and a mount.
func colonyOfUsers(t *testing.T) (o *options, mount string) { return colonyOfUsersWith(t, nil) }

func colonyOfUsersWith(t *testing.T, more api.Methods) (o *options, mount string) {
	r, mount := registrytest.New(), t.TempDir()
	o = &options{dir: alone(t)}
	methods := api.Methods{
		"registry.get": passOn[registry.Query](r, "registry.get"), "registry.list": passOn[registry.Query](r, "registry.list"),
		"registry.put":  passOn[registry.Change](r, "registry.put"),
		"upgrade.state": passOn[api.UpgradeRequest](r, "upgrade.state"), "dir.paths": passOn[[]uint64](r, "dir.paths"),
		"mounts": func(context.Context, json.RawMessage) (any, error) {
			return api.MountsStatus{Mounted: []string{mount}}, nil
		},
	}
	maps.Copy(methods, more)
	s, err := api.Listen(o.dir, methods, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return o, mount
}

// usersOfAGateway returns what a gateway with the volume at /mnt would read now.
func usersOfAGateway(t *testing.T, o *options) *users.File {
	all, err := o.accounts().List(t.Context())
	file := t.TempDir() + "/users"
	if err := errors.Join(err, os.WriteFile(file, users.Format(all, "/mnt"), 0o600)); err != nil {
		t.Fatal(err)
	}
	return users.Open(file)
}

func userCommand(t *testing.T, want int, args ...string) string {
	t.Helper()
	out, code := output(t, append([]string{"user"}, args...)...)
	if code != want {
		t.Fatalf("user %q: exit code %d: %s", args, code, out)
	}
	return out
}

func TestUserPasswords(t *testing.T) {
	o, _ := colonyOfUsers(t)
	opens := func(password string) bool {
		ok, _ := usersOfAGateway(t, o).Check(t.Context(), netip.Addr{}, "anna", password)
		return ok
	}
	made := regexp.MustCompile(`\w{5}(-\w{5}){3}`).FindString(userCommand(t, command.Done, "add", "anna"))
	userCommand(t, command.Refused, "add", "anna")
	userCommand(t, command.Failed, "password", "ana")
	if !opens(made) {
		t.Fatalf("the printed password %q does not work", made)
	}
	typed := t.TempDir() + "/typed"
	err := os.WriteFile(typed, []byte(" my secret\r\n"), 0o600)
	stdin, openErr := os.Open(typed)
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	defer func(was *os.File) { os.Stdin = was }(os.Stdin)
	os.Stdin = stdin
	out := userCommand(t, command.Done, "password", "anna", "--password-stdin", "--json")
	userCommand(t, command.Refused, "password", "anna", "--password-stdin") // nothing is left in it
	if opens(made) || !opens(" my secret") || strings.Contains(out, "secret") {
		t.Errorf("the new password does not count, or is printed: %s", out)
	}
	userCommand(t, command.Done, "rm", "anna")
	userCommand(t, command.Failed, "rm", "anna")
	if opens(" my secret") || !strings.Contains(userCommand(t, command.Done, "ls"), "no user") {
		t.Error("anna is still there")
	}
}

func TestUserKeys(t *testing.T) {
	o, _ := colonyOfUsers(t)
	userCommand(t, command.Failed, "key", "backup")
	userCommand(t, command.Done, "add", "backup", "--no-password")
	userCommand(t, command.Refused, "key", "backup", "--bucket=")
	printed := regexp.MustCompile(`^export \w+=(\w+)\nexport \w+=(\w+)\n$`).FindStringSubmatch(userCommand(t, command.Done, "key", "backup", "--bucket", "photos", "--read-only"))
	key, _ := usersOfAGateway(t, o).S3Key(printed[1])
	if key.User != "backup" || key.Secret != printed[2] || !key.ReadOnly || key.Reaches("other") {
		t.Errorf("%+v", key)
	}
	for _, flag := range []string{"--json", "--json=false"} {
		if out := userCommand(t, command.Done, "ls", "backup", flag); !strings.Contains(out, key.ID) || strings.Contains(out, key.Secret) {
			t.Error(out)
		}
	}
	public, _ := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public())
	file := t.TempDir() + "/key.pub"
	if err := os.WriteFile(file, ssh.MarshalAuthorizedKey(public), 0o600); err != nil {
		t.Fatal(err)
	}
	typed := []string{"user", "key", "backup", "--ssh", file}
	cmd, rest, _ := newRoot().Find(typed)
	err := cmd.ParseFlags(rest)
	sent, sendErr := withKeyFile(cmd, typed)
	if err := errors.Join(err, sendErr, os.Remove(file)); err != nil { // the member has no such file
		t.Fatal(err)
	}
	userCommand(t, command.Refused, typed[1:]...)
	userCommand(t, command.Done, sent[1:]...)
	userCommand(t, command.Done, "key", "backup", "--remove", key.ID)
	f := usersOfAGateway(t, o)
	if key, _ = f.S3Key(key.ID); key.ID != "" || !f.HasSSHKey("backup", ssh.FingerprintSHA256(public)) {
		t.Errorf("the S3 key stays, or the SSH key is missing: %+v", key)
	}
}

func TestUserFolders(t *testing.T) {
	o, mount := colonyOfUsers(t)
	putDrive(t, o, spec.Site{Name: "a.org", Dav: "/drive"})
	userCommand(t, command.Done, "add", "anna", "--no-password")
	if err := os.Symlink("drive", mount+"/planted"); err != nil {
		t.Fatal(err)
	}
	userCommand(t, command.Done, "folder", "everybody", mount+"/drive/{user}")
	userCommand(t, command.Done, "folder", "anna", mount, "--read-only")
	userCommand(t, command.Failed, "folder", "ana", mount+"/typo")
	for _, dir := range []string{"", mount + "x", mount + "/../x", mount + "/planted/x", mount + "/{user}s"} {
		userCommand(t, command.Refused, "folder", "anna", dir)
	}
	folders, limited, _ := usersOfAGateway(t, o).Folders("anna")
	for i, f := range folders {
		if f.Since.IsZero() {
			t.Errorf("%s has no date", f.Path)
		}
		folders[i].Since = time.Time{}
	}
	want := []users.Folder{{User: "anna", Path: "/mnt", ReadOnly: true}, {User: "everybody", Path: "/mnt/drive/anna", Private: true}}
	if made, _ := os.ReadDir(mount); !limited || !slices.Equal(folders, want) || len(made) != 2 {
		t.Errorf("%+v, %v", folders, made)
	}
	userCommand(t, command.Done, "folder", "everybody", mount+"/drive/{user}", "--remove")
	userCommand(t, command.Done, "folder", "anna", mount, "--remove")
	if folders, limited, _ = usersOfAGateway(t, o).Folders("anna"); !limited || len(folders) > 0 {
		t.Errorf("%+v, limited %t", folders, limited)
	}
}

func TestUsersOfAMachineAreImported(t *testing.T) {
	o, mount := colonyOfUsers(t)
	file := t.TempDir() + "/users"
	err := errors.Join(users.Set(file, "anna", "secret"), users.Set(file, "otto", "secret"),
		users.SetFolder(file, users.Folder{User: "anna", Path: mount + "/a"}), users.SetFolder(file, users.Folder{User: "otto", Path: "/home/otto"}))
	notes, importErr := o.importLogins(t.Context(), []string{file, file}, []string{"/a"}, nil, false)
	if err := errors.Join(err, importErr); err != nil {
		t.Fatal(err)
	}
	f := usersOfAGateway(t, o)
	ok, _ := f.Check(t.Context(), netip.Addr{}, "anna", "secret")
	if !ok || !slices.Equal(f.AllFolders(), []users.Folder{{User: "anna", Path: "/mnt/a"}}) || len(notes) != 2 || !strings.Contains(notes[0], "/home/otto") {
		t.Errorf("%t, %+v, %q", ok, f.AllFolders(), notes)
	}
	userCommand(t, command.Done, "rm", "otto")
	if err := o.checkSiteUsers(t.Context(), siteUsers{Names: []string{"otto"}, Dav: true}); err == nil || err.Error() != accounts.WasRemoved("otto").Error() {
		t.Errorf("--user otto after his removal: %v", err)
	}
}
