package exports

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
)

const nfsPort = 2049

// privateNetworks are not routed on the internet. VPNs such as Tailscale use 100.64.0.0/10.
var privateNetworks = []string{"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "fc00::/7", "::1/128"}

func private(p netip.Prefix) bool {
	return slices.ContainsFunc(privateNetworks, func(text string) bool {
		n := netip.MustParsePrefix(text)
		return n.Bits() <= p.Bits() && n.Contains(p.Addr())
	})
}

func single(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()) }

func refuse(object string, why error) error {
	return honeyant.E("exports.Add", honeyant.Invalid, object, why)
}

func networks(texts []string, public bool) (list []netip.Prefix, err error) {
	if len(texts) == 0 {
		return nil, errors.New("say who may use it, for example --to 10.0.0.0/24")
	}
	for _, text := range texts {
		text = strings.TrimSpace(text)
		p, err := netip.ParsePrefix(text)
		if a, notAddr := netip.ParseAddr(text); notAddr == nil {
			p = single(a)
		} else if err != nil {
			return nil, fmt.Errorf("--to %q: want an address such as 10.0.0.7 or a network such as 10.0.0.0/24", text)
		}
		if p = p.Masked(); !public && !private(p) {
			return nil, fmt.Errorf("--to %s is not private, and the files would cross the internet unprotected; use a VPN, or add --public", p)
		}
		list = append(list, p)
	}
	return list, nil
}

// addressFor returns the address of this machine that the clients are most likely to reach.
func (t *Table) addressFor(e *entry) (netip.Addr, bool) {
	to, _ := networks(e.To, true) // they were checked
	var candidates []netip.Prefix
	if own, err := netip.ParseAddrPort(t.o.Address()); err == nil {
		candidates = append(candidates, single(own.Addr()))
	}
	all, _ := net.InterfaceAddrs() // without them there is the node's own
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLinkLocalUnicast() {
			candidates = append(candidates, p)
		}
	}
	remote := slices.ContainsFunc(to, func(p netip.Prefix) bool { return !p.Addr().IsLoopback() })
	candidates = slices.DeleteFunc(candidates, func(p netip.Prefix) bool {
		return remote && p.Addr().IsLoopback() || !e.Public && !private(single(p.Addr()))
	})
	if len(candidates) == 0 {
		return netip.Addr{}, false
	}
	i := slices.IndexFunc(candidates, func(p netip.Prefix) bool { return slices.ContainsFunc(to, p.Overlaps) })
	return candidates[max(i, 0)].Addr(), true
}

// listenAddress fills in what --listen leaves out.
func (t *Table) listenAddress(e *entry) (string, error) {
	text := cmp.Or(e.Listen, fmt.Sprint(":", nfsPort))
	if a, err := netip.ParseAddr(text); err == nil {
		return netip.AddrPortFrom(a, nfsPort).String(), nil
	}
	if port, ok := strings.CutPrefix(text, ":"); ok {
		a, ok := t.addressFor(e)
		if !ok {
			return "", errors.New("this machine has no private address; name one with --listen")
		}
		text = net.JoinHostPort(a.String(), port)
	}
	at, err := netip.ParseAddrPort(text)
	if err != nil || at.Port() == 0 {
		return "", fmt.Errorf("--listen %q: want an address and a port, such as 10.0.0.1:2049", e.Listen)
	}
	return at.String(), nil
}

// complete checks a new export and fills in its defaults.
func (t *Table) complete(ctx context.Context, e *entry) error {
	e.Path = filepath.Clean(e.Path)
	if e.Protocol == SMB && len(e.To) == 0 { // Samba asks for a password
		e.To = privateNetworks
	}
	to, err := networks(e.To, e.Public)
	if err != nil {
		return refuse("", err)
	}
	e.To = nil
	for _, p := range to {
		e.To = append(e.To, p.String())
	}
	rel, err := t.o.Locate(e.Path)
	if err != nil {
		return err
	}
	switch e.Protocol {
	case NFS:
		e.Name, e.SMBConfig = "/"+rel, ""
		e.Listen, err = t.listenAddress(e)
	case SMB:
		e.Name, e.SMBConfig, e.Listen = cmp.Or(e.Name, filepath.Base(e.Path)), cmp.Or(e.SMBConfig, DefaultSMBConfig), ""
		err = e.share().Check()
	default:
		err = fmt.Errorf("unknown protocol %q", e.Protocol)
	}
	if err != nil {
		return refuse("", err)
	}
	v, err := t.o.Volume(ctx)
	if err != nil {
		return err
	}
	if e.Root, err = findDir(ctx, v, rel); missing(err) {
		return refuse(e.Path, errors.New("no such directory (symbolic links are not followed)"))
	} else if err != nil {
		return err
	}
	return v.Publish(ctx, e.Root) // the list must not name an inode that a crash takes back
}

func missing(err error) bool {
	return errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.NotDir)
}

func findDir(ctx context.Context, v *vfs.Volume, path string) (honeyant.Ino, error) {
	ino := honeyant.RootIno
	for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' }) {
		a, err := v.Lookup(ctx, ino, name)
		if err != nil {
			return 0, err
		}
		if ino = a.Ino; !a.IsDir() {
			return 0, honeyant.NotDir
		}
	}
	return ino, nil
}

// fits checks a new export against the others.
func fits(e *entry, others []entry) error {
	if len(others) >= maxExports {
		return fmt.Errorf("a node has at most %d exports; export a directory above them", maxExports)
	}
	for _, other := range others {
		if e.Protocol == SMB && other.Protocol == SMB && sameShareName(e.Name, other.Name) {
			return fmt.Errorf("%s is shared as %q already; choose another name with --name", other.Path, other.Name)
		}
		if e.Listen == other.Listen && e.TLSCert != "" && other.TLSCert != "" && e.TLSCert != other.TLSCert {
			return fmt.Errorf("%s has the certificate %s already; use that, or another port with --listen", e.Listen, other.TLSCert)
		}
	}
	return nil
}
