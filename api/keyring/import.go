// When a site moves into the colony, all gateways see it at once, and any of them could make new
// keys for it. So its keys go first. The machine keeps its files, and the colony what it had.

package keyring

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
)

// Where a gateway's own storage has its authority, and the certificates that this has issued.
const (
	OwnRootCertificate = "pki/authorities/local/root.crt"
	OwnRootKey         = "pki/authorities/local/root.key"
	ownIssuer          = "local"
)

// ImportHosts copies what a gateway's storage has for the hosts: certificates with the ACME
// accounts that ordered them, or the authority that signed them. The notes say what visitors will
// notice.
func ImportHosts(ctx context.Context, r registry.Client, storage fs.FS, hosts []string) (notes []string, err error) {
	issuers, err := fs.ReadDir(storage, Certificates)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, issuer := range issuers {
		used := false
		for _, host := range hosts {
			name := strings.NewReplacer("*", "wildcard_", ":", "-").Replace(strings.ToLower(host))
			dir := path.Join(Certificates, issuer.Name(), name)
			if _, err := fs.Stat(storage, dir); err != nil {
				continue
			}
			used = true
			b := ReadBundle(func(suffix string) ([]byte, error) { return fs.ReadFile(storage, path.Join(dir, name+suffix)) })
			if b == nil || issuer.Name() == ownIssuer { // each gateway signs its own
				continue
			}
			if _, err := Offer(ctx, r, dir, b.Encode()); err != nil {
				return nil, err
			}
		}
		switch {
		case !used:
		case issuer.Name() == ownIssuer:
			notes, err = importAuthority(ctx, r, storage)
		default:
			err = importAccounts(ctx, r, storage, path.Join("acme", issuer.Name(), "users"))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return notes, nil
}

func importAuthority(ctx context.Context, r registry.Client, storage fs.FS) (notes []string, err error) {
	certificate, err := fs.ReadFile(storage, OwnRootCertificate)
	key, keyErr := fs.ReadFile(storage, OwnRootKey)
	if err := errors.Join(err, keyErr); err != nil {
		return nil, err
	}
	if _, err := Pair(certificate, key); err != nil {
		return []string{"This machine's authority was not imported: " + err.Error()}, nil
	}
	own := slices.Concat(certificate, key)
	kept, err := Offer(ctx, r, Authority, own)
	if err == nil && !bytes.Equal(kept, own) {
		notes = []string{"The colony has another authority for --internal sites, which visitors must now trust; see: honeyant help users#certificates-and-host-keys"}
	}
	return notes, err
}

// importAccounts copies an account's key last, since certmagic replaces an account that lacks it.
func importAccounts(ctx context.Context, r registry.Client, storage fs.FS, dir string) error {
	known, err := r.List(ctx, Prefix+dir+"/")
	if err != nil || slices.ContainsFunc(known, func(e registry.Entry) bool { return strings.HasSuffix(e.Key, Key) }) {
		return err
	}
	return fs.WalkDir(storage, dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		value, err := fs.ReadFile(storage, name)
		if err == nil {
			err = r.Put(ctx, Prefix+name, value) // also over a registration whose key never came
		}
		return err
	})
}

// ImportHostKeys copies the keys of SFTP from a gateway's storage.
func ImportHostKeys(ctx context.Context, r registry.Client, storage fs.FS) (notes []string, err error) {
	for _, name := range HostKeys {
		own, err := fs.ReadFile(storage, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		kept, err := Offer(ctx, r, name, own)
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(kept, own) {
			notes = []string{"The colony has another host key for SFTP. Clients that know this machine's key will warn of the change."}
		}
	}
	return notes, nil
}
