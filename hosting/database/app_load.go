// This file loads a dump into a second database, which replaces the application's only once
// everything has loaded. No administrator runs a line of the dump.

package database

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	// headBytes of a dump name its extensions.
	headBytes = 1 << 20
	// shownTables is how many tables a message names.
	shownTables = 10
)

var (
	// safeExtensions need an administrator, but give no rights beyond their own database.
	safeExtensions = []string{"vector", "postgis", "postgis_raster", "postgis_sfcgal"}

	createExtension = lazyregexp.New(`(?im)^create extension if not exists "?(\w+)`)
)

// tableSummary is what Survey prints about the application's database, and Seal about the
// loaded one.
type tableSummary struct {
	Tables  []string `json:"tables"`
	Version string   `json:"version,omitempty"` // of MariaDB
	Roles   []string `json:"roles,omitempty"`   // that may enter it, in PostgreSQL
}

// Loaded is a dump that is ready to take a database's place.
type Loaded struct {
	*Restore
	Changes []string // what was dropped or translated
	Doubts  []string // why it must not take that place unless the person says so
}

// Load reads a dump into a database beside the application's, while that may run. The caller must
// call Discard.
func (c *Client) Load(ctx context.Context, app string, db *spec.AppDatabase, dump io.Reader) (*Loaded, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	server, err := c.server(ctx, db)
	if err != nil {
		return nil, err
	}
	r := &Restore{c, server, db, token()}
	live, err := r.summarize(ctx, Survey)
	if err != nil {
		return nil, err
	}
	account := &dumpAccount{recipe: db.Recipe}
	translated := make(chan error, 1)
	sql := produce(ctx, func(out io.Writer) error {
		translated <- translateDump(ctx, out, dump, account, live)
		return nil // the client must not wait for more
	})
	err = r.stage(ctx, app, sql)
	select {
	case failure := <-translated: // it explains what the client has made of half a statement
		err = cmp.Or(failure, err)
	default:
		err = cmp.Or(err, errors.New("the client has ended before the dump"))
	}
	if err != nil {
		return nil, err
	}
	staged, err := r.summarize(ctx, Seal)
	if err != nil {
		return nil, err
	}
	return &Loaded{r, account.changes, loadWarnings(account, live, staged)}, nil
}

func translateDump(ctx context.Context, out io.Writer, dump io.Reader, account *dumpAccount, live tableSummary) error {
	sql, err := plainSQL(ctx, dump)
	if err == nil {
		s := &scanner{in: bufio.NewReader(sql), out: bufio.NewWriter(out), account: account, dialect: newMySQLDialect(account, live.Version)}
		if account.recipe == "postgres" {
			s.dialect = &postgresDialect{dumpAccount: account, roles: live.Roles}
		}
		err = s.run()
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errCutShort
	}
	err = cmp.Or(err, account.checkComplete())
	if err == nil && account.last == adminerPostgres {
		account.note("Set each sequence past the numbers in its column, since Adminer starts them at 1.")
		_, err = io.WriteString(out, advanceSequences)
	}
	return err
}

func (r *Restore) stage(ctx context.Context, app string, sql io.Reader) error {
	stage := request(Stage, r.server, r.db, r.attempt)
	if r.db.Recipe != "postgres" {
		stage.In = sql
		return r.client.Send(ctx, r.server, stage)
	}
	buffered := bufio.NewReaderSize(sql, headBytes)
	head, _ := buffered.Peek(headBytes) // most dumps are shorter
	for _, found := range createExtension.FindAllSubmatch(head, -1) {
		if name := string(found[1]); slices.Contains(safeExtensions, name) {
			stage.Extensions = append(stage.Extensions, name)
		}
	}
	if err := r.client.Send(ctx, r.server, stage); err != nil {
		return err
	}
	return r.client.Feed(ctx, app, buffered) // psql cannot be kept from the shell, so it runs as the application
}

func (r *Restore) summarize(ctx context.Context, step Step) (s tableSummary, _ error) {
	var out bytes.Buffer
	q := request(step, r.server, r.db, r.attempt)
	q.Out = &out
	if err := r.client.Send(ctx, r.server, q); err != nil {
		return s, err
	}
	return s, json.Unmarshal(out.Bytes(), &s)
}

func loadWarnings(account *dumpAccount, live, staged tableSummary) (all []string) {
	if account.unmarked {
		all = append(all, "The dump may be cut short: it does not begin and end with the lines of a known tool.")
	}
	missing := slices.DeleteFunc(live.Tables, func(t string) bool { return slices.Contains(staged.Tables, t) })
	if len(missing) > 0 {
		all = append(all, "The dump lacks these tables of the live database, which would be gone: "+nameTables(missing)+".")
	}
	return all
}

func nameTables(names []string) string {
	if len(names) > shownTables {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shownTables], ", "), len(names)-shownTables)
	}
	return strings.Join(names, ", ")
}
