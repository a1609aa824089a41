package exports

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/meta"
)

// lookDeadline bounds checking that the exported directories are still at their paths.
const lookDeadline = time.Second

// List returns the exports in the order in which they were made.
func (t *Table) List(ctx context.Context, _ api.None) ([]api.ExportStatus, error) {
	return t.list(ctx, findDir)
}

// Peek is List without recalling a lease, if d recalls none. It misses unflushed renames.
func (t *Table) Peek(ctx context.Context, d meta.Doer) ([]api.ExportStatus, error) {
	return t.list(ctx, func(ctx context.Context, _ *vfs.Volume, path string) (honeyant.Ino, error) {
		ino := honeyant.RootIno
		for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' }) {
			r, err := meta.Do(ctx, d, &meta.Lookup{Volume: honeyant.MainVolume, Parent: ino, Name: name})
			if err != nil {
				return 0, err
			}
			if ino = r.Attr.Ino; meta.ShowsBucket(ino) || ino.InSnapshot() {
				return 0, honeyant.Unsupported // only a volume knows the names there
			}
		}
		return ino, nil
	})
}

func (t *Table) list(ctx context.Context, find func(context.Context, *vfs.Volume, string) (honeyant.Ino, error)) ([]api.ExportStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, lookDeadline)
	defer cancel()
	t.mu.Lock()
	entries, server, v := t.entries, t.server, t.volume
	t.mu.Unlock()
	list := []api.ExportStatus{}
	for _, e := range entries {
		s := t.describe(&e)
		if e.served != nil {
			s.Clients = server.Clients(e.served)
			if root, err := find(ctx, v, e.Name); missing(err) || err == nil && root != e.Root {
				s.Problem = "the exported directory was moved, removed or replaced; export the path again"
			}
		} else if e.Protocol == NFS {
			s.Problem = "not served yet: " + cmp.Or(e.problem, "waiting for the colony")
		}
		list = append(list, s)
	}
	return list, t.unreadable
}

// describe adds the commands with which clients reach an export.
func (t *Table) describe(e *entry) api.ExportStatus {
	s := api.ExportStatus{Export: e.Export}
	at, _ := netip.ParseAddrPort(e.Listen) // SMB has none
	a, known := at.Addr(), true
	if !a.IsValid() || a.IsUnspecified() {
		a, known = t.addressFor(e)
	}
	host := a.String()
	if !known {
		host = "THIS-MACHINE"
	} else if a.Is6() {
		host = "[" + host + "]"
	}
	if e.Protocol == SMB {
		s.Windows, s.MacOS = `\\`+host+`\`+e.Name, "smb://"+host+"/"+url.PathEscape(e.Name)
		return s
	}
	options, source := "", shell.Word(host+":"+e.Name)
	if at.Port() != nfsPort {
		options = fmt.Sprint(",port=", at.Port())
	}
	if e.TLSCert != "" {
		options += ",xprtsec=tls"
	} else {
		const mac = "sudo mount -t nfs -o vers=%s,resvport,nfc,rsize=1048576,wsize=1048576%s %s ~/colony"
		s.MacOS, s.MacOS15 = fmt.Sprintf(mac, "4.1", options, source), fmt.Sprintf(mac, "4.0", options, source)
		if !a.Is6() { // libnfs cannot read such an address in a URL
			s.LibNFS = (&url.URL{Scheme: "nfs", Host: host, Path: e.Name, RawQuery: "version=4" + strings.Replace(options, ",", "&nfs", 1)}).String()
		}
	}
	s.Linux = fmt.Sprintf("sudo mount -t nfs4 -o vers=4.2%s %s /mnt", options, source)
	return s
}
