// Package keyring keeps the certificates and private keys of the colony's sites in the registry,
// where clients cannot read them.
//
// What belongs together is one entry, so no crash leaves a certificate with another one's key. Keys
// that visitors have learned to trust are written once and never replaced.
package keyring

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/api/registry"
)

// Prefix begins the keys of all entries. The rest is a key of certmagic, or one of those below.
const Prefix = registry.TLS

// Authority holds the root certificate of internal sites, followed by its key, in PEM.
const Authority = "pki/root.pem"

// HostKeys are those of SFTP, as in a gateway's own storage. The first is the usual one.
var HostKeys = []string{"sftp/host_key", "sftp/host_key_ecdsa", "sftp/host_key_rsa"}

// Certificates is the directory whose entries, ISSUER/NAME, are bundles.
const Certificates = "certificates"

// The files of a certificate, in the order in which certmagic writes them.
const (
	Key         = ".key"
	Certificate = ".crt"
	Metadata    = ".json"
)

// Bundle is the files of one certificate, by what follows the site's name in their names.
type Bundle map[string][]byte

// DecodeBundle reads an entry. One that is absent or damaged has no files, so it is issued anew.
func DecodeBundle(value []byte) Bundle {
	var b Bundle
	if json.Unmarshal(value, &b) != nil || b == nil {
		return Bundle{}
	}
	return b
}

// Encode returns the value of the entry, which is empty without files.
func (b Bundle) Encode() []byte {
	if len(b) == 0 {
		return nil
	}
	value, _ := json.Marshal(b) // strings and bytes cannot fail
	return value
}

// ReadBundle collects the files of a certificate that a gateway has for itself. It returns nil
// unless they could be served now.
func ReadBundle(read func(suffix string) ([]byte, error)) Bundle {
	b := Bundle{}
	for _, suffix := range []string{Key, Certificate, Metadata} {
		value, err := read(suffix)
		if err != nil {
			return nil
		}
		b[suffix] = value
	}
	if !b.Usable() {
		return nil
	}
	return b
}

// Usable reports whether certificate and key belong together, and have not expired.
func (b Bundle) Usable() bool {
	_, err := Pair(b[Certificate], b[Key])
	return err == nil
}

// Pair returns a certificate that belongs to the key and has not expired. Both are PEM.
func Pair(certificate, key []byte) (*x509.Certificate, error) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, err
	}
	if time.Now().After(pair.Leaf.NotAfter) {
		return nil, fmt.Errorf("the certificate expired on %s", pair.Leaf.NotAfter.Format(time.DateOnly))
	}
	return pair.Leaf, nil
}

// Offer stores value unless the colony has that entry already, and returns what the colony has.
func Offer(ctx context.Context, r registry.Client, key string, value []byte) (kept []byte, err error) {
	err = r.Update(ctx, Prefix+key, func(old []byte) ([]byte, error) {
		kept = old
		if len(old) == 0 {
			kept = value
		}
		return kept, nil
	})
	return kept, err
}
