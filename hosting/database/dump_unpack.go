// This file unpacks a dump that is compressed, in an archive of pg_dump, or in UTF-16. All other
// bytes stay as they are, since rows may be binary.

package database

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// produce returns what write writes, and then its error. The end of ctx makes its writes fail.
func produce(ctx context.Context, write func(io.Writer) error) io.Reader {
	out, in := io.Pipe()
	context.AfterFunc(ctx, func() { out.CloseWithError(ctx.Err()) })
	go func() { in.CloseWithError(write(in)) }()
	return out
}

func begins(r *bufio.Reader, magic string) bool {
	head, _ := r.Peek(len(magic)) // the next read fails again
	return string(head) == magic
}

// isTar looks for the magic of POSIX or of GNU in the first header.
func isTar(r *bufio.Reader) bool {
	const offset, posix, gnu = 257, "ustar\x0000", "ustar  \x00"
	head, _ := r.Peek(offset + len(posix)) // the next read fails again
	magic := string(head[min(offset, len(head)):])
	return magic == posix || magic == gnu
}

// plainSQL returns the statements of a dump. The caller must end ctx.
func plainSQL(ctx context.Context, dump io.Reader) (io.Reader, error) {
	unpacked, err := unpack(ctx, bufio.NewReader(dump))
	if err != nil {
		return nil, err
	}
	in := bufio.NewReader(unpacked)
	switch {
	case begins(in, archiveMagic):
		return produce(ctx, func(out io.Writer) error { return customToSQL(out, in) }), nil
	case begins(in, tarContents+"\x00"):
		return produce(ctx, func(out io.Writer) error { return tarToSQL(out, in) }), nil
	case isTar(in):
		return nil, errors.New("this tar archive is not from pg_dump -Ft. Unpack it, and load the dump in it. " +
			"If that is a directory from pg_dump -Fd, first turn it into SQL: pg_restore -f dump.sql DIRECTORY")
	}
	isUTF16 := begins(in, "\xff\xfe") || begins(in, "\xfe\xff")
	text := transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	if isUTF16 {
		return produce(ctx, func(out io.Writer) error { return copyUndamaged(out, text) }), nil
	}
	return text, nil
}

// copyUndamaged refuses U+FFFD, which a decoder or a shell has put in the place of other bytes.
func copyUndamaged(to io.Writer, text io.Reader) error {
	in, out := bufio.NewReader(text), bufio.NewWriter(to)
	for {
		r, _, err := in.ReadRune()
		if err == io.EOF {
			return out.Flush()
		}
		if r == utf8.RuneError {
			return errors.New("the dump has lost bytes on its way to UTF-16. Let its tool write the file itself, as with --result-file or --file")
		}
		if err == nil {
			_, err = out.WriteRune(r)
		}
		if err != nil {
			return err
		}
	}
}

func unpack(ctx context.Context, in *bufio.Reader) (io.Reader, error) {
	switch {
	case begins(in, "\x1f\x8b"):
		return gzip.NewReader(in)
	case begins(in, "BZh"):
		return bzip2.NewReader(in), nil
	case begins(in, "\x28\xb5\x2f\xfd"):
		return unzstd(in)
	case begins(in, "\xfd7zXZ"):
		return produce(ctx, func(out io.Writer) error { return tool{line: []string{"xz", "-dc"}}.run(ctx, in, out) }), nil
	case begins(in, "PK\x03\x04"):
		return produce(ctx, func(out io.Writer) error { return unzip(out, in) }), nil
	}
	return in, nil
}

// unzstd starts no goroutines, so its reader needs no Close.
func unzstd(in io.Reader) (io.Reader, error) {
	return zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
}

// unzip needs a temporary file, since the list of contents comes last.
func unzip(out io.Writer, in io.Reader) error {
	f, err := os.CreateTemp("/var/tmp", "honeyant-dump-")
	if err != nil {
		return err
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil {
		return err
	}
	size, err := io.Copy(f, in)
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(f, size)
	if err != nil {
		return err
	}
	files := slices.DeleteFunc(archive.File, func(f *zip.File) bool {
		return f.Mode().IsDir() || strings.HasPrefix(f.Name, "__MACOSX/")
	})
	if len(files) != 1 {
		return fmt.Errorf("the zip archive has %d files. Unpack it, and load one of them", len(files))
	}
	sql, err := files[0].Open()
	if err != nil {
		return err
	}
	_, err = io.Copy(out, sql)
	return errors.Join(err, sql.Close())
}
