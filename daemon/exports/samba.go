// This file writes the sections of smb.conf with which Samba serves directories of a mount.

package exports

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/honeyant/honeyant/internal/config"
)

// DefaultSMBConfig is where the sections go unless the user names a file.
const DefaultSMBConfig = "/etc/samba/honeyant.conf"

const (
	header  = "# Written by `honeyant export --smb`, which replaces all of this file.\n"
	maxName = 80 // characters that Windows allows
)

// smbShare is one section.
type smbShare struct {
	Name, Path string
	To         []string // networks in CIDR notation
	ReadOnly   bool
	// Versions is the directory with a link to each snapshot that is offered as a previous version,
	// named @GMT-2006.01.02-15.04.05. If it is empty, none is offered.
	Versions string
}

// literal reports whether Samba reads text as it stands. smb.conf has no way to escape.
func literal(text string) bool {
	return text != "" && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl) &&
		!strings.ContainsAny(text, `%"\`) && !strings.Contains(text, "  ") && text == strings.TrimSpace(text)
}

// sameShareName reports whether Samba takes two names for one. It ignores case and spaces.
func sameShareName(a, b string) bool {
	return strings.EqualFold(strings.ReplaceAll(a, " ", ""), strings.ReplaceAll(b, " ", ""))
}

// Check returns why the share cannot be written down.
func (s smbShare) Check() error {
	if !literal(s.Path) {
		return errors.New(`smb.conf cannot hold a path with %, ", \, control characters, or doubled or trailing spaces; rename the directory`)
	}
	if s.Versions != "" && !literal(s.Versions) {
		return fmt.Errorf("smb.conf cannot hold the path %q for previous versions; name another file with --smb-config", s.Versions)
	}
	reserved := slices.ContainsFunc([]string{"global", "globals", "homes", "printers", "print$", "ipc$"}, func(r string) bool { return sameShareName(r, s.Name) })
	if reserved || !literal(s.Name) || strings.ContainsAny(s.Name, `/[]:|<>+=;,*?`) || utf8.RuneCountInString(s.Name) > maxName {
		return fmt.Errorf("%q cannot be the name of a share; choose another with --name", s.Name)
	}
	return nil
}

const shareSection = `
[%s]
  path = %s
  hosts allow = %s
  # Without this, any "hosts deny" in [global] would let in all hosts that are on neither list.
  hosts deny = ALL
  read only = %t
  write list =
  guest ok = no
  # Other machines change these files, and Samba is not told: clients must not cache them.
  oplocks = no
  level2 oplocks = no
  # Pass byte-range locks and flushes on to the colony.
  posix locking = yes
  strict sync = yes
  # Keep the metadata of macOS and iOS in extended attributes.
  vfs objects = %sfruit streams_xattr
  # Names that begin with ._ are ordinary files, as in a Mac's ZIP files.
  fruit:veto_appledouble = no
`

const shareVersions = `  # Offer snapshots as previous versions. The daemon keeps links to them here.
  shadow:snapdir = %s
`

func (s smbShare) section() string {
	if s.Versions == "" {
		return fmt.Sprintf(shareSection, s.Name, s.Path, s.hosts(), s.ReadOnly, "")
	}
	return fmt.Sprintf(shareSection+shareVersions, s.Name, s.Path, s.hosts(), s.ReadOnly, "shadow_copy2 ", s.Versions)
}

const sharesFooter = `
# Lines that follow the include must not change the last share.
[global]
`

// hosts returns the networks as Samba needs them. It reads a prefix length of three digits as an
// IPv4 mask, and the network then matches every IPv6 address.
func (s smbShare) hosts() string {
	list := slices.Clone(s.To)
	for i, text := range list {
		if p, err := netip.ParsePrefix(text); err == nil && p.Bits() >= 100 {
			list[i] = p.Addr().String() + "/" + net.IP(net.CIDRMask(p.Bits(), 128)).String()
		}
	}
	return strings.Join(list, " ")
}

// renewShares is writeShares for a file that is still there.
func renewShares(file string, shares []smbShare) error {
	if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return writeShares(file, shares)
}

// writeShares replaces the file with these shares. It refuses a file that somebody else wrote.
func writeShares(file string, shares []smbShare) error {
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if len(old) > 0 && !strings.HasPrefix(string(old), header) {
		return fmt.Errorf("%s was not written by honeyant; move it away or name another file with --smb-config", file)
	}
	text := []byte(header)
	for _, s := range shares {
		if err := s.Check(); err != nil {
			return err
		}
		text = append(text, s.section()...)
	}
	if text = append(text, sharesFooter...); bytes.Equal(text, old) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return config.WriteFile(file, text, 0o644)
}
