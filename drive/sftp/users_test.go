package sftp

import (
	"cmp"
	"io/fs"
	"os"
	"testing"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/users"
)

func TestASilentConnectionEndsWithItsUser(t *testing.T) {
	s := serve(t)
	conn, ended := must(s.dial("anna", s.invite())), make(chan error, 1)
	go func() { ended <- conn.Wait() }()
	must(users.Remove(s.file, "anna"))
	select {
	case <-ended:
	case <-time.After(requestDeadline / 2):
		t.Error("the connection is still open")
	}
}

func TestUsersLeaveSessionsForOthers(t *testing.T) {
	s, key := serve(t), newKey()
	for i, want := range []int{maxUserSessions, maxSessions - keptSessions - maxUserSessions, fewSessions, fewSessions} {
		name := string(rune('a' + i))
		must(users.AddSSHKey(s.file, name, ssh.MarshalAuthorizedKey(key.PublicKey())))
		conn, got := must(s.dial(name, ssh.PublicKeys(key))), 0
		for _, err := conn.NewSession(); err == nil; _, err = conn.NewSession() {
			got++
		}
		if got != want {
			t.Errorf("user %d got %d sessions, want %d", i, got, want)
		}
	}
}

func TestModesThatStay(t *testing.T) {
	s := serve(t)
	must(0, cmp.Or(os.Mkdir(s.path+"/book", 0o755), os.Mkdir(s.path+"/own", 0o755), os.WriteFile(s.path+"/book/f", nil, 0o600),
		os.WriteFile(s.path+"/own/program", nil, 0o700), os.Chmod(s.path+"/own/program", 0o700|fs.ModeSetuid),
		users.SetFolder(s.file, users.Folder{User: "anna", Path: s.path + "/book", ReadOnly: true}),
		users.SetFolder(s.file, users.Folder{User: "anna", Path: s.path + "/own"})))
	c := must(sftp.NewClient(must(s.dial("anna", s.invite()))))
	s.refused(0, c.Chmod("own/program", 0o777))
	s.refused(0, c.Chmod("book/f", 0o777))
	s.refused(0, must(c.Open("book/f")).Chmod(0o777))
	s.refused(0, c.Link("book/f", "own/f"))
	must(0, c.Chmod("own", 0o750))
}
