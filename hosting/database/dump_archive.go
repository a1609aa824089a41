// This file converts pg_dump's custom and tar formats to SQL, because pg_restore refuses the
// archives of a newer pg_dump. The closing comment is written only after the rows of every table,
// and only if the file ends there.

package database

import (
	"archive/tar"
	"bufio"
	"cmp"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

const (
	archiveMagic = "PGDMP"
	tarContents  = "toc.dat"

	// These are minor versions of the format 1. pg_dump 9.0 writes the oldest, 18 the newest.
	oldestArchive    = 12
	withAccessMethod = 14
	withAlgorithm    = 15
	newestArchive    = 16

	// The algorithms of compression.
	uncompressed = 0
	withZlib     = 1
	withZstd     = 3

	archiveHeader = "--\n-- PostgreSQL database dump\n--\nSET statement_timeout = 0;\nSET check_function_bodies = false;\n" +
		"SET xmloption = content;\nSET client_min_messages = warning;\nSET row_security = off;\n"
	archiveFooter = "\n--\n-- PostgreSQL database dump complete\n--\n"
	// largeObjectPiece is how many bytes of a large object one statement has.
	largeObjectPiece = 1 << 18
)

var (
	errOtherArchive   = errors.New("this kind of archive cannot be read here. Turn it into SQL with its own version of: pg_restore -f dump.sql")
	errDamagedArchive = errors.New("the archive is damaged: its data do not fit its table of contents")
)

// archive reads the values of which pg_dump makes its files. After an error, all are zero.
type archive struct {
	in          *bufio.Reader
	err         error
	version     int
	offsetSize  int
	compression int
}

// entry is one object in the table of contents.
type entry struct {
	id                    int
	hasData               bool
	kind, statement, copy string
	file                  string // in a tar archive
}

// theEnd follows the last entry. A tar archive has a file there that repeats the statements.
var theEnd = entry{hasData: true, file: "restore.sql"}

func (a *archive) fail(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	a.err = cmp.Or(a.err, err)
}

func (a *archive) byte() int {
	if a.err != nil {
		return 0
	}
	b, err := a.in.ReadByte()
	a.fail(err)
	return int(b)
}

// number has a byte for the sign, and then four from the lowest on.
func (a *archive) number() (n int) {
	isNegative := a.byte() != 0
	for i := range 4 {
		n |= a.byte() << (8 * i)
	}
	if isNegative {
		return -n
	}
	return n
}

// optional reads a string, whose length is negative if there is none.
func (a *archive) optional() (_ string, exists bool) {
	size := a.number()
	if size < 0 || a.err != nil {
		return "", false
	}
	var text strings.Builder
	_, err := io.CopyN(&text, a.in, int64(size))
	a.fail(err)
	return text.String(), true
}

func (a *archive) text() string {
	text, _ := a.optional()
	return text
}

func (a *archive) skipTexts(n int) {
	for range n {
		a.text()
	}
}

func (a *archive) skipBytes(n int) {
	for range n {
		a.byte()
	}
}

func (a *archive) readHeader() {
	a.skipBytes(len(archiveMagic))
	major := a.byte()
	a.version = a.byte()
	a.byte() // the revision
	numberSize := a.byte()
	a.offsetSize = a.byte()
	format := a.byte()
	const custom, tarred = 1, 3
	if major != 1 || a.version < oldestArchive || a.version > newestArchive || numberSize != 4 || format != custom && format != tarred {
		a.fail(errOtherArchive)
	}
	if a.version >= withAlgorithm {
		a.compression = a.byte()
	} else if a.number() != 0 {
		a.compression = withZlib
	}
	for range 7 { // the time
		a.number()
	}
	a.skipTexts(3) // the names of the database, the server's version and pg_dump's
}

func (a *archive) readContents(isTar bool) (all []entry) {
	for left := a.number(); left > 0 && a.err == nil; left-- {
		e := entry{id: a.number(), hasData: a.number() != 0}
		a.skipTexts(3) // two OIDs and the name
		e.kind = a.text()
		a.number() // the section
		e.statement = a.text()
		a.text() // the statement that drops it
		e.copy = a.text()
		a.skipTexts(2) // the schema and the tablespace
		if a.version >= withAccessMethod {
			a.text()
		}
		if a.version >= newestArchive {
			a.number() // the kind of relation
		}
		a.skipTexts(2)            // the owner, and whether rows have OIDs
		for more := true; more; { // the entries on which it depends
			_, more = a.optional()
		}
		if isTar {
			e.file = a.text()
		} else {
			a.skipBytes(1 + a.offsetSize)
		}
		all = append(all, e)
	}
	return all
}

// render writes all entries. data writes the rows of a table, or the large objects. Its last call
// is for theEnd.
func (a *archive) render(to io.Writer, all []entry, data func(io.Writer, entry) error) error {
	if a.err != nil {
		return a.err
	}
	out := bufio.NewWriter(to) // it keeps its first error for Flush
	fmt.Fprint(out, archiveHeader)
	for _, e := range append(all, theEnd) {
		fmt.Fprint(out, "\n", e.sql(), e.copy)
		if !e.hasData {
			continue
		}
		if err := data(out, e); err != nil {
			return err
		}
	}
	fmt.Fprint(out, archiveFooter)
	return out.Flush()
}

// checkEnd also makes gzip and its like compare their checksums, which come last. pg_dump
// writes the table of contents twice, and in a file opened for appending the second lands here.
func (a *archive) checkEnd(all []entry) error {
	_, err := a.in.Peek(1)
	if err == nil {
		again := a.readContents(false)
		if a.err != nil || !slices.Equal(again, all) {
			return errDamagedArchive
		}
		_, err = a.in.Peek(1)
	}
	if err == io.EOF {
		return nil
	}
	return cmp.Or(err, errDamagedArchive)
}

// sql completes the statements that pg_dump 17 leaves to pg_restore.
func (e entry) sql() (text string) {
	if e.kind != "BLOB METADATA" {
		return e.statement
	}
	for oid := range strings.FieldsSeq(e.statement) {
		text += "SELECT pg_catalog.lo_create('" + oid + "');\n"
	}
	return text
}

func writeLargeObject(out io.Writer, oid int, data io.Reader) error {
	piece := make([]byte, largeObjectPiece)
	for at := int64(0); ; at += largeObjectPiece {
		n, err := io.ReadFull(data, piece)
		fmt.Fprintf(out, "SELECT pg_catalog.lo_put(%d, %d, pg_catalog.decode('%x', 'hex'));\n", uint32(oid), at, piece[:n])
		if err == io.EOF || err == io.ErrUnexpectedEOF { // the caller finds out if the archive has ended
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// chunks reads one stream of the custom format, which ends with an empty chunk.
type chunks struct {
	*archive
	left  int
	ended bool
}

func (c *chunks) Read(p []byte) (int, error) {
	if c.left == 0 && !c.ended {
		c.left = c.number()
		c.ended = c.left == 0
		if c.left < 0 {
			c.fail(errDamagedArchive)
		}
	}
	if c.ended || c.err != nil {
		return 0, cmp.Or(c.err, io.EOF)
	}
	n, err := c.in.Read(p[:min(len(p), c.left)])
	c.left -= n
	c.fail(err)
	return n, c.err
}

// stream lets use read the next stream, uncompressed.
func (a *archive) stream(use func(io.Reader) error) {
	raw := &chunks{archive: a}
	var data io.Reader = raw
	var err error
	switch a.compression {
	case uncompressed:
	case withZlib:
		data, err = zlib.NewReader(raw)
	case withZstd:
		data, err = unzstd(raw)
	default:
		err = errOtherArchive
	}
	if err == nil {
		err = use(data)
	}
	if err == nil { // this repeats an error that use has taken for the end
		_, err = io.Copy(io.Discard, io.MultiReader(data, raw))
	}
	a.fail(err)
}

func customToSQL(to io.Writer, in *bufio.Reader) error {
	a := &archive{in: in}
	a.readHeader()
	all := a.readContents(false)
	return a.render(to, all, func(out io.Writer, e entry) error {
		if e == theEnd {
			return a.checkEnd(all)
		}
		const rows, largeObjects = 1, 3
		switch kind, id := a.byte(), a.number(); {
		case id == e.id && kind == rows:
			a.stream(func(data io.Reader) error {
				_, err := io.Copy(out, data)
				return err
			})
		case id == e.id && kind == largeObjects:
			for oid := a.number(); oid != 0 && a.err == nil; oid = a.number() {
				a.stream(func(data io.Reader) error { return writeLargeObject(out, oid, data) })
			}
		default:
			a.fail(errDamagedArchive)
		}
		return a.err
	})
}

func tarToSQL(to io.Writer, in io.Reader) error {
	files := tar.NewReader(in)
	if _, err := files.Next(); err != nil {
		return err
	}
	a := &archive{in: bufio.NewReader(files)}
	a.readHeader()
	all := a.readContents(true)
	a.fail(a.checkEnd(all)) // of the first file
	return a.render(to, all, func(out io.Writer, e entry) error {
		for a.err == nil {
			f, err := files.Next()
			if err != nil {
				a.fail(err)
				break
			}
			oid, err := strconv.ParseUint(strings.TrimSuffix(strings.TrimPrefix(f.Name, "blob_"), ".dat"), 10, 32)
			switch {
			case e == theEnd && f.Name == e.file: // reading past it checks the checksum of gzip too
				_, err = io.Copy(io.Discard, io.MultiReader(files, in))
				return err
			case e.kind == "BLOBS" && strings.HasSuffix(f.Name, ".toc"): // their list follows them
				return nil
			case e.kind == "BLOBS" && err == nil:
				a.fail(writeLargeObject(out, int(oid), files))
			case f.Name == e.file:
				_, err = io.Copy(out, files)
				return err
			default:
				a.fail(errOtherArchive)
			}
		}
		return a.err
	})
}
