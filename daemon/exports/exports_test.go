package exports

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/nfs"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/host/socket"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newTable returns the exports of a node whose mount is /m, with the directories a and b.
func newTable(t *testing.T) (*Table, vfstest.FS) {
	colony := vfstest.NewCluster(t, 1, 1<<30)
	v := colony.Open(t, nil)
	fs := vfstest.OverVolume(v)
	must(t, errors.Join(fs.Mkdir("a"), fs.Mkdir("b"), fs.Symlink("a", "link")))
	table := Open(Options{
		Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Address: func() string { return "127.0.0.1:7268" },
		Locate: func(path string) (string, error) { return strings.TrimPrefix(path, "/m/"), nil },
		Volume: func(context.Context) (*vfs.Volume, error) { return v, nil },
		Server: func(ctx context.Context, v *vfs.Volume) (*nfs.Server, error) {
			return nfs.New(ctx, nfs.Options{Volume: v, Settings: colony.Leader.Direct()})
		},
	})
	t.Cleanup(table.Close)
	return table, fs
}

func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", address)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func TestExportComesBackUntilRemoved(t *testing.T) {
	table, fs := newTable(t)
	e := api.Export{Protocol: NFS, Path: "/m/a", To: []string{"127.0.0.1/24"}, Listen: socket.FreeAddressFor(t, "127.0.20.49")}
	for _, e.ReadOnly = range []bool{false, true} {
		_, err := table.Add(t.Context(), e)
		must(t, err)
	}
	table.Close()
	table = Open(table.o)
	defer table.Close()
	table.Restore(t.Context())
	list, _ := table.List(t.Context(), api.None{})
	if len(list) != 1 || !list[0].ReadOnly || list[0].Problem != "" || !strings.Contains(list[0].Linux, " 127.0.20.49:/a ") {
		t.Fatalf("%+v", list)
	}
	if _, port, _ := strings.Cut(e.Listen, ":"); list[0].LibNFS != "nfs://127.0.20.49/a?version=4&nfsport="+port || !strings.Contains(list[0].MacOS15, "vers=4.0,") {
		t.Errorf("%+v", list)
	}
	must(t, fs.Rename("b", "a"))
	if list, _ = table.List(t.Context(), api.None{}); !strings.Contains(list[0].Problem, "replaced") {
		t.Errorf("%+v", list)
	}
	_, err := table.Remove(t.Context(), e)
	must(t, err)
	listen(t, e.Listen)
	if left := Open(table.o).entries; len(left) > 0 {
		t.Errorf("%+v", left)
	}
}

func TestBadExportsAreRefused(t *testing.T) {
	table, _ := newTable(t)
	taken, foreign := listen(t, "127.0.0.1:0").Addr().String(), t.TempDir()+"/smb.conf"
	must(t, os.WriteFile(foreign, []byte("[global]\n"), 0o644))
	for _, c := range []struct{ protocol, path, to, listen, want string }{
		{NFS, "a", "", taken, "say who"},
		{NFS, "a", "laptop", taken, "want an address"},
		{NFS, "a", "10.0.0.0/7", taken, "--public"},
		{NFS, "a", "::/0", taken, "--public"},
		{NFS, "a", "127.0.0.1", "2049", "want an address and a port"},
		{NFS, "a", "127.0.0.1", taken, "in use"},
		{NFS, "link", "127.0.0.1", taken, "no such directory"},
		{SMB, "a\nguest ok = yes", "", "", "cannot hold"},
		{SMB, "%U", "", "", "cannot hold"},
		{SMB, "Glo bal", "", "", "--name"},
		{SMB, "a", "", "", "not written by honeyant"},
	} {
		_, err := table.Add(t.Context(), api.Export{Protocol: c.protocol, Path: "/m/" + c.path, To: strings.Fields(c.to), Listen: c.listen, SMBConfig: foreign})
		if !errors.Is(err, honeyant.Invalid) || !strings.Contains(honeyant.Plain(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if len(table.entries) > 0 || table.server != nil {
		t.Errorf("left behind: %+v, %v", table.entries, table.server != nil)
	}
}

func TestSectionsFollowTheList(t *testing.T) {
	table, _ := newTable(t)
	file := t.TempDir() + "/honeyant.conf"
	add := func(path, name string) error {
		_, err := table.Add(t.Context(), api.Export{Protocol: SMB, Path: path, Name: name, SMBConfig: file})
		return err
	}
	must(t, errors.Join(add("/m/a", ""), add("/m/b", "写真")))
	if add("/m/b", "A") == nil {
		t.Error("two shares have one name")
	}
	_, err := table.Remove(t.Context(), api.Export{Path: "/m/a"})
	must(t, err)
	if text, _ := os.ReadFile(file); strings.Contains(string(text), "[a]") || !strings.Contains(string(text), "[写真]\n  path = /m/b\n") {
		t.Errorf("%s", text)
	}
}

func TestStartRenewsTheSections(t *testing.T) {
	table, _ := newTable(t)
	file := t.TempDir() + "/honeyant.conf"
	_, err := table.Add(t.Context(), api.Export{Protocol: SMB, Path: "/m/a", SMBConfig: file})
	must(t, err)
	want, _ := os.ReadFile(file)
	older, _, _ := strings.Cut(string(want), "  # Without this")
	must(t, os.WriteFile(file, []byte(older), 0o644))
	table.Restore(t.Context())
	if got, _ := os.ReadFile(file); string(got) != string(want) || older == string(want) {
		t.Errorf("%s", got)
	}
}

// An export whose certificate is missing at the start must not fall to the export around it.
func TestExportThatIsNotServedStaysClosed(t *testing.T) {
	table, fs := newTable(t)
	must(t, fs.Mkdir("a/tls"))
	a, err := fs.Stat("a/tls")
	must(t, err)
	e := api.Export{Protocol: NFS, Path: "/m/a", To: []string{"127.0.0.0/8"}, Listen: socket.FreeAddressFor(t, "127.0.20.49"), AnyPort: true}
	table.entries = []entry{{Root: a.Ino, Export: api.Export{Protocol: NFS, Name: "/a/tls", Listen: e.Listen, TLSCert: "missing"}}}
	_, err = table.Add(t.Context(), e)
	must(t, err)
	if got := walk(t, e.Listen, "a", "tls", "f"); got != nfsv4.NFS4ERR_ACCESS {
		t.Errorf("status %d", got)
	}
}

// walk looks names up over NFS 4.0, which needs no session for that.
func walk(t *testing.T, address string, names ...string) nfsv4.Nfsstat4 {
	c, err := net.Dial("tcp", address)
	must(t, err)
	defer c.Close()
	args := nfsv4.Compound4args{Argarray: []nfsv4.NfsArgop4{&nfsv4.NfsArgop4_OP_PUTROOTFH{}}}
	for _, name := range names {
		args.Argarray = append(args.Argarray, &nfsv4.NfsArgop4_OP_LOOKUP{Oplookup: nfsv4.Lookup4args{Objname: name}})
	}
	must(t, binary.Write(c, binary.BigEndian, []uint32{1<<31 | uint32(40+args.GetEncodedSizeBytes()), 1, 0, 2, 100003, 4, 1, 0, 0, 0, 0}))
	_, err = args.WriteTo(c)
	must(t, err)
	var reply [8]uint32
	must(t, binary.Read(c, binary.BigEndian, &reply))
	return nfsv4.Nfsstat4(reply[7])
}
