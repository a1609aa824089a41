package sftp

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/users"
)

type site struct {
	*testing.T
	*Server
	path, file, address string
	hostKey             ssh.Signer
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newKey() ssh.Signer { return must(ssh.ParsePrivateKey(must(NewHostKey()))) }

func serve(t *testing.T) *site {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	s := &site{T: t, path: t.TempDir(), file: t.TempDir() + "/users", address: l.Addr().String(), hostKey: newKey()}
	s.Server = New(served.New(s.path), users.Open(s.file), s.hostKey, slog.New(slog.DiscardHandler))
	go s.Serve(l)
	t.Cleanup(func() { l.Close() })
	return s
}

func (s *site) dial(name string, auth ssh.AuthMethod) (*ssh.Client, error) {
	c, err := ssh.Dial("tcp", s.address, &ssh.ClientConfig{User: name, Auth: []ssh.AuthMethod{auth}, HostKeyCallback: ssh.FixedHostKey(s.hostKey.PublicKey())})
	if err == nil {
		s.Cleanup(func() { c.Close() })
	}
	return c, err
}

func (s *site) invite() ssh.AuthMethod {
	key := newKey()
	must(users.AddSSHKey(s.file, "anna", ssh.MarshalAuthorizedKey(key.PublicKey())))
	return ssh.PublicKeys(key)
}

func (s *site) client() *sftp.Client { return must(sftp.NewClient(must(s.dial("anna", s.invite())))) }

func (s *site) holds(name, want string) {
	s.Helper()
	got, err := os.ReadFile(s.path + "/" + name)
	if err != nil || string(got) != want {
		s.Errorf("%s is %.60q, %v; want %.60q", name, got, err, want)
	}
}

func (s *site) refused(_ any, err error) {
	s.Helper()
	if err == nil || strings.Contains(err.Error(), s.path) {
		s.Errorf("got %v, want an error without the machine's path", err)
	}
}

func TestLoginsEndWithTheirPasswordOrKey(t *testing.T) {
	s := serve(t)
	key := s.invite()
	must(0, users.Set(s.file, "otto", "secret"))
	s.refused(s.dial("otto", ssh.Password("wrong")))
	s.refused(s.dial("otto", key))
	s.refused(s.dial("anna", ssh.Password("secret")))
	for name, auth := range map[string]ssh.AuthMethod{"anna": key, "otto": ssh.Password("secret")} {
		conn := must(s.dial(name, auth))
		s.refused(must(conn.NewSession()).Output("true"))
		s.refused(conn.Dial("tcp", s.address))
		c := must(sftp.NewClient(conn))
		must(c.Stat("/"))
		must(users.Remove(s.file, name))
		s.refused(c.Stat("/"))
	}
}

func TestAnotherSpellingLogsInAsTheStoredUser(t *testing.T) {
	s := serve(t)
	key := s.invite()
	must(0, users.Set(s.file, "otto", "secret"))
	must(0, os.WriteFile(s.path+"/a", nil, 0o644))
	for name, auth := range map[string]ssh.AuthMethod{"anna": key, "otto": ssh.Password("secret")} {
		must(0, users.SetFolder(s.file, users.Folder{User: name, Path: s.path}))
		c := must(sftp.NewClient(must(s.dial(strings.ToUpper(name), auth))))
		must(c.Stat("/a"))
		must(users.Remove(s.file, name))
		s.refused(c.Stat("/a"))
	}
}

func TestFilesAndNames(t *testing.T) {
	s := serve(t)
	c, text := s.client(), strings.Repeat("蜜壺", 300_000)
	must(0, c.MkdirAll("a/b"))
	f := must(c.Create("a/b/蜜"))
	must(io.WriteString(f, text))
	must(0, f.Sync())
	if got := must(io.ReadAll(must(c.Open("/a/b/蜜")))); string(got) != text {
		t.Errorf("read %d other bytes", len(got))
	}
	// A handle stays with its file when another takes the name.
	must(0, c.Rename("a/b/蜜", "moved"))
	must(0, os.WriteFile(s.path+"/a/b/蜜", []byte("another"), 0o644))
	must(0, cmp.Or(f.Truncate(3), f.Chmod(0o750|fs.ModeSetuid), c.Chtimes("moved", time.Unix(7, 0), time.Unix(7, 0))))
	if info := must(f.Stat()); info.Size() != 3 || info.Mode() != 0o750 || info.ModTime().Unix() != 7 {
		t.Error(fs.FormatFileInfo(info))
	}
	must(0, f.Close())
	s.refused(0, c.Rename("moved", "a/b/蜜"))
	s.refused(0, c.RemoveDirectory("a/b/蜜"))
	s.holds("a/b/蜜", "another")
	must(0, cmp.Or(c.PosixRename("moved", "a/b/蜜"), c.Symlink("a/b/蜜", "link")))
	s.holds("link", "蜜")
	must(0, os.Mkdir(s.path+"/"+access.OldTrash, 0o700))
	if list := must(c.ReadDir("/")); len(list) != 2 || must(c.StatVFS("/")).Blocks == 0 {
		t.Error(list)
	}
}

func TestNothingLeadsOutside(t *testing.T) {
	s := serve(t)
	c := s.client()
	must(0, cmp.Or(os.Symlink(s.file, s.path+"/out"), syscall.Mkfifo(s.path+"/pipe", 0o600)))
	for _, name := range []string{"out", "pipe", s.file, must(filepath.Rel(s.path, s.file))} {
		s.refused(c.Open(name))
		s.refused(0, c.Truncate(name, 0))
	}
	s.refused(0, c.Symlink(s.file, "link"))
	s.refused(0, c.Symlink("../x", "link"))
	s.refused(c.Create(access.TempPrefix + "x"))
	must(0, os.MkdirAll(s.path+strings.Repeat("/d", 257), 0o755))
	must(c.Stat(strings.Repeat("/d", 256)))
	s.refused(c.Stat(strings.Repeat("/d", 257)))
	s.refused(0, c.Rename("pipe", strings.Repeat("/d", 256)+"/pipe"))
	for range maxHandles {
		must(c.Open("/"))
	}
	s.refused(c.Open("/"))
}

func TestRequestsRunInTheOrderSent(t *testing.T) {
	s := serve(t)
	channel := must(must(s.dial("anna", s.invite())).NewSession())
	in, out := must(channel.StdinPipe()), must(channel.StdoutPipe())
	must(0, channel.RequestSubsystem("sftp"))
	send := func(kind byte, body any) {
		must(in.Write(ssh.Marshal(struct{ Packet []byte }{append([]byte{kind, 0, 0, 0, 3}, ssh.Marshal(body)...)})))
	}
	const writeAppendCreate, hasMode = 2 | 4 | 8, 4
	send(typeOpen, struct {
		Name              string
		Flags, Attr, Mode uint32
	}{"log", writeAppendCreate, hasMode, 0o600})
	type transfer struct {
		Handle string
		Offset uint64
		Data   string
	}
	want := ""
	for i := range 500 {
		send(typeWrite, transfer{"1", 0, fmt.Sprintln(i)})
		want += fmt.Sprintln(i)
	}
	send(typeRead, transfer{"1", 0, "the library would write as many bytes"})
	in.Close()
	must(io.ReadAll(out))
	s.holds("log", want)
	if mode := must(os.Stat(s.path + "/log")).Mode(); mode != 0o600 {
		t.Errorf("mode %v", mode)
	}
}

func TestShutdownWaitsForOpenFiles(t *testing.T) {
	s := serve(t)
	idle, busy := s.client(), s.client()
	f := must(busy.Create("a"))
	s.Shutdown()
	idle.Wait()
	must(io.WriteString(f, "honey"))
	must(0, f.Close())
	busy.Wait()
	s.holds("a", "honey")
}

func TestADownloadIsOneVersion(t *testing.T) {
	s := serve(t)
	c, one := s.client(), make([]byte, 1)
	must(0, os.WriteFile(s.path+"/a", []byte("old"), 0o644))
	f := must(c.Open("a"))
	must(f.Read(one))
	must(0, os.WriteFile(s.path+"/a", []byte("newer"), 0o644))
	if _, err := f.Read(one); err == nil || !strings.Contains(err.Error(), "changed during the download") {
		t.Errorf("read %q, %v", one, err)
	}
	// A client that asks about its file, or changes it itself, knows what it reads.
	must(f.Stat())
	must(f.Read(one))
	must(0, c.Truncate("a", 4))
	must(f.Read(one))
	before := must(c.Open("a"))
	writer := must(c.OpenFile("a", os.O_WRONLY))
	after := must(c.Open("a"))
	must(io.WriteString(writer, "newest"))
	must(before.Read(one))
	must(after.Read(one))
}
