// This file recognises keys, dumps and secret variables by a file's content. It reads a bounded
// amount, however large the file is or claims to be when unpacked.

package private

import (
	"bytes"
	"compress/gzip"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	headSize = 1 << 10
	// pemSize has room for a chain of certificates before the key.
	pemSize = 32 << 10
	// packedSize has room for the first block of zstd.
	packedSize = 256 << 10
	// maxWindow is what zstd uses up to level 19.
	maxWindow = 8 << 20

	babylonTexture = "\x86\x16\x87\x96"
	// spentJournal begins the journal that SQLite keeps in the mode PERSIST. It still has pages.
	spentJournal = "\x00\x00\x00\x00\x00\x00\x00\x00"
)

var magics = []string{
	"SQLite format 3\x00",
	"\x37\x7f\x06\x82", "\x37\x7f\x06\x83", // its write-ahead log
	"\x18\xe2\x2d\x00",                 // that log's index
	"\xd9\xd5\x05\xf9\x20\xa1\x63\xd7", // its journal
	"PRAGMA foreign_keys=OFF;",         // its dump
	"PGDMP", "toc.dat\x00",             // pg_dump's formats custom and tar
	"REDIS00", "VALKEY0",
	"\x6d\xe2\x99\x81", // mongodump's archive
	"PuTTY-User-Key-File-", "AGE-SECRET-KEY-",
}

var (
	dumpLine = lazyregexp.New(`(?m)^(-- (PostgreSQL database (cluster )?dump|MySQL dump|MariaDB dump|phpMyAdmin SQL Dump|Adminer \d)|/\*M?!\d{5,6})`)
	keyLine  = lazyregexp.New(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY`)
	cloudKey = lazyregexp.New(`"private_key"\s*:\s*"-----BEGIN `)

	variable       = lazyregexp.New(`^(export )?[A-Z][A-Z0-9_]*=`)
	secretVariable = lazyregexp.New(`^(export )?[A-Z0-9_]*(PASSWORD|SECRET|TOKEN|_KEY|DATABASE_URL)[A-Z0-9_]*=.`)
)

func readHead(f io.ReaderAt, size int) ([]byte, error) {
	head := make([]byte, size)
	n, err := f.ReadAt(head, 0)
	if err == io.EOF {
		err = nil
	}
	return head[:n], err
}

func hasPrefix(head []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return bytes.HasPrefix(head, []byte(p)) })
}

func isPEM(head []byte) bool {
	return hasPrefix(bytes.TrimSpace(head), "-----BEGIN ", "Bag Attributes")
}

func hasPrivateKey(f io.ReaderAt) (bool, error) {
	text, err := readHead(f, pemSize)
	return keyLine.Match(text), err
}

// isPublicKey knows the files with the extension .key that are meant for visitors: a Keynote
// presentation, a public key of OpenPGP, and the key of an HLS video. PEM is judged by its labels.
func isPublicKey(head []byte) bool {
	const hlsKeySize = 16
	openPGP := hasPrefix(head, "\x98", "\x99", "\xc6") && len(head) > 128 // else it may be random bytes
	return hasPrefix(head, "PK\x03\x04") || openPGP || len(head) == hlsKeySize || isPEM(head)
}

func isPrivateHead(head []byte) bool {
	text := bytes.TrimLeft(head, "\ufeff \t\r\n")
	switch {
	case hasPrefix(head, magics...):
		return true
	case isPEM(text):
		return keyLine.Match(text)
	case hasPrefix(text, "--", "/*"):
		return dumpLine.Match(text)
	case hasPrefix(text, "{"):
		return cloudKey.Match(text)
	}
	return hasSecretVariables(text, len(head) == headSize)
}

// hasSecretVariables reports whether a text has only variables and comments, and a secret among
// them. cut says that its last line may be incomplete.
func hasSecretVariables(text []byte, cut bool) (found bool) {
	if hasPrefix(text, "#!") { // an installer may begin with variables
		return false
	}
	for whole := range bytes.Lines(text) {
		line := bytes.TrimSpace(whole)
		switch {
		case len(line) == 0, line[0] == '#':
		case variable.Match(line):
			found = found || secretVariable.Match(line)
		default:
			return found && cut && !bytes.HasSuffix(whole, []byte("\n"))
		}
	}
	return found
}

// unpack returns the head of what gzip or zstd has packed, and any other head as it is. A job may
// still be writing the file, so a part of that head counts too.
func unpack(f io.ReaderAt, head []byte) ([]byte, error) {
	packed := &watchedReader{Reader: io.NewSectionReader(f, 0, packedSize)}
	var plain io.Reader
	switch {
	case hasPrefix(head, "\x1f\x8b"):
		r, err := gzip.NewReader(packed)
		if err != nil {
			return nil, packed.err
		}
		plain = r
	case hasPrefix(head, "\x28\xb5\x2f\xfd"):
		r, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return nil, err
		}
		defer r.Close()
		plain = r
	default:
		return head, nil
	}
	inner := make([]byte, headSize)
	n, _ := io.ReadFull(plain, inner) // a damaged archive is no fault of the gateway
	return inner[:n], packed.err
}

// watchedReader tells a failed read of the file from an error in its format.
type watchedReader struct {
	io.Reader
	err error
}

func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}
