// Package diskkey is the key that encrypts what a machine stores: its text form, and the ciphers
// derived from it. doc/format/encryption.md has the formats.
package diskkey

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"os"
	"slices"
	"strings"
	"unicode"
)

const (
	prefix     = "hak1"
	secretSize = 32
	checkSize  = 3 // against typing errors
	maxFile    = 4096
)

// Key is a disk key. It is safe for concurrent use.
type Key struct {
	id     ID
	stream cipher.Block
	box    cipher.AEAD
}

// ID identifies a key without revealing it.
type ID [16]byte

// String returns enough of the ID for people to tell keys apart.
func (id ID) String() string { return hex.EncodeToString(id[:4]) }

// Generate returns a new key and its text, which is short enough to keep on paper.
func Generate() (*Key, string) {
	secret := make([]byte, secretSize)
	_, _ = rand.Read(secret) // never fails
	text := prefix
	for group := range slices.Chunk(base32.StdEncoding.AppendEncode(nil, slices.Concat(secret, checksum(secret))), 8) {
		text += "-" + strings.ToLower(string(group))
	}
	return derive(secret), text
}

// Parse reads the text of a key. It ignores case, spaces and dashes, and the bytes that UTF-16
// adds to ASCII.
func Parse(text string) (*Key, error) {
	text = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.In(r, unicode.Pd, unicode.Cf) || r == 0 || r == unicode.ReplacementChar {
			return -1
		}
		return unicode.ToLower(r)
	}, text)
	text, ok := strings.CutPrefix(text, prefix)
	if !ok {
		return nil, errors.New("this is not a key: keys begin with " + prefix + " and come from `honeyant key create`")
	}
	raw, err := base32.StdEncoding.DecodeString(strings.ToUpper(text))
	if err != nil || len(raw) != secretSize+checkSize || !bytes.Equal(raw[secretSize:], checksum(raw[:secretSize])) {
		return nil, errors.New("the key is incomplete or has a typing error")
	}
	return derive(raw[:secretSize]), nil
}

// Load reads a key from a file.
func Load(path string) (*Key, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return nil, err
	}
	return Parse(string(text))
}

func checksum(secret []byte) []byte {
	sum := sha256.Sum256(secret)
	return sum[:checkSize]
}

func derive(secret []byte) *Key {
	sub := func(purpose string) []byte {
		return must(hkdf.Key(sha256.New, secret, nil, "honeyant disk "+purpose, 32))
	}
	return &Key{
		id:     ID(sub("id")),
		stream: must(aes.NewCipher(sub("stream"))),
		box:    must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(sub("box"))))),
	}
}

// must is for calls that fail only on sizes, which are constant here.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// ID returns the key's ID.
func (k *Key) ID() ID { return k.id }

// Check returns an error for people unless k, which may be nil, is the key with that ID.
func (k *Key) Check(want ID) error {
	switch {
	case k == nil:
		return fmt.Errorf("it is encrypted with key %s, and no key was given; see `honeyant help encryption`", want)
	case k.id != want:
		return fmt.Errorf("it is encrypted with key %s, not with key %s; see `honeyant help encryption`", want, k.id)
	}
	return nil
}

// IV selects a key stream. No position of a stream may encrypt two different bytes.
type IV [aes.BlockSize]byte

// NewIV returns a random IV.
func NewIV() (iv IV) {
	_, _ = rand.Read(iv[:]) // never fails
	return iv
}

// XOR encrypts or decrypts src into dst with AES-256-CTR, from position off of the stream.
func (k *Key) XOR(dst, src []byte, iv IV, off int64) {
	low, carry := bits.Add64(binary.BigEndian.Uint64(iv[8:]), uint64(off/aes.BlockSize), 0)
	binary.BigEndian.PutUint64(iv[:8], binary.BigEndian.Uint64(iv[:8])+carry)
	binary.BigEndian.PutUint64(iv[8:], low)
	stream := cipher.NewCTR(k.stream, iv[:])
	skip := make([]byte, off%aes.BlockSize)
	stream.XORKeyStream(skip, skip)
	stream.XORKeyStream(dst, src)
}

const sealedMagic = "HNYSEAL1"

// Seal encrypts the content of a small file. A nil key leaves it as it is.
func (k *Key) Seal(plain []byte) []byte {
	if k == nil {
		return plain
	}
	return k.box.Seal(append([]byte(sealedMagic), k.id[:]...), nil, plain, nil)
}

// Sealed reports whether Seal has encrypted the content.
func Sealed(content []byte) bool {
	return bytes.HasPrefix(content, []byte(sealedMagic)) && len(content) >= len(sealedMagic)+len(ID{})
}

// Open undoes Seal. Content that is not sealed needs no key.
func (k *Key) Open(content []byte) ([]byte, error) {
	if !Sealed(content) {
		return content, nil
	}
	content = content[len(sealedMagic):]
	if err := k.Check(ID(content)); err != nil {
		return nil, err
	}
	return k.box.Open(nil, nil, content[len(k.id):], nil)
}
