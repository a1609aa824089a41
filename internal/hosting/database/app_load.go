// A dump may be cut short, be for another server, or fail in its last line. So it goes into a
// database beside the application's, and takes that one's place only once all of it has loaded.
//
// Invariant: a dump is the application's text, and no administrator runs a line of it.

package database

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/honeyant/honeyant/internal/hosting"
)

const (
	// headBytes of a dump name its extensions, and the first titleBytes its tool.
	headBytes  = 1 << 20
	titleBytes = 1 << 10
)

var (
	// safeExtensions need an administrator, but give no rights beyond their own database.
	safeExtensions = []string{"vector", "postgis", "postgis_raster", "postgis_sfcgal"}

	createExtension = regexp.MustCompile(`(?im)^create extension if not exists "?(\w+)`)
	dumpBegins      = regexp.MustCompile(`(?m)^-- (PostgreSQL database|MariaDB|MySQL) dump`)
	dumpEnds        = regexp.MustCompile(`(?m)^-- (PostgreSQL database dump complete|Dump completed)`)
	// packed begins the files of gzip, zstd, bzip2, xz, zip and pg_dump --format=custom.
	packed = []string{"\x1f\x8b", "\x28\xb5\x2f\xfd", "BZh", "\xfd7zXZ", "PK\x03\x04", "PGDMP"}
)

// dumpReader has looked at the beginning of a dump.
type dumpReader struct {
	*bufio.Reader
	head []byte
}

func readDump(from io.Reader, recipe string) (*dumpReader, error) {
	d := &dumpReader{Reader: bufio.NewReaderSize(from, headBytes)}
	head, err := d.Peek(headBytes)
	if err != nil && err != io.EOF {
		return nil, err
	}
	d.head = bytes.Clone(head)
	maker := d.maker()
	switch {
	case len(bytes.TrimSpace(head)) == 0:
		return nil, errors.New("the dump is empty")
	case slices.ContainsFunc(packed, func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }):
		return nil, errors.New("the dump is not plain SQL. Pipe it through its unpacker, such as gunzip or pg_restore --no-owner --no-privileges -f -")
	case maker != "" && (maker == "PostgreSQL database") != (recipe == "postgres"):
		return nil, fmt.Errorf("this is a %s dump, and the application has --db %s", maker, recipe)
	}
	return d, nil
}

// maker is "" for SQL that no tool for dumps has written.
func (d *dumpReader) maker() string {
	found := dumpBegins.FindSubmatch(d.head[:min(len(d.head), titleBytes)])
	if found == nil {
		return ""
	}
	return string(found[1])
}

func (d *dumpReader) extensions() (names []string) {
	for _, found := range createExtension.FindAllSubmatch(d.head, -1) {
		name := string(found[1])
		if slices.Contains(safeExtensions, name) {
			names = append(names, name)
		}
	}
	return names
}

// pass returns the dump's bytes, and a function that fails unless all of a whole dump were read.
func (d *dumpReader) pass() (io.Reader, func() error) {
	out, in := io.Pipe()
	verdict := make(chan error, 1)
	go func() {
		var tail lastWords
		_, err := io.Copy(io.MultiWriter(in, &tail), d.Reader)
		if err == nil && d.maker() != "" && !dumpEnds.Match(tail.text) {
			err = errors.New("the dump is cut short: it lacks the comment with which its tool ends")
		}
		verdict <- err
		_ = in.Close() // it never fails
	}()
	return out, func() error {
		_ = out.Close() // it never fails
		select {
		case err := <-verdict:
			if !errors.Is(err, io.ErrClosedPipe) {
				return err
			}
		default:
		}
		return errors.New("the client has ended before the dump")
	}
}

// Load reads a dump into a database beside the application's, while that may run. The caller must
// call Discard.
func (c *Client) Load(ctx context.Context, app string, db *hosting.AppDatabase, from io.Reader) (*Restore, error) {
	server, err := c.server(ctx, db)
	if err != nil {
		return nil, err
	}
	dump, err := readDump(from, db.Recipe)
	if err != nil {
		return nil, err
	}
	r := &Restore{c, server, db, token()}
	text, whole := dump.pass()
	stage := request(Stage, server, db, r.attempt)
	if db.Recipe == "postgres" { // psql cannot be kept from the shell, so it runs as the application
		stage.Extensions = dump.extensions()
		err = c.Send(ctx, server, stage)
		if err == nil {
			err = c.Feed(ctx, app, text)
		}
	} else {
		stage.In = text
		err = c.Send(ctx, server, stage)
	}
	err = cmp.Or(err, whole())
	if err != nil {
		return nil, err
	}
	return r, r.send(ctx, Seal)
}
