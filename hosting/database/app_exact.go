// This file checks that a restore through a dump is exact. Each table must have the checksum that
// it has in the snapshot. A snapshot lacks the rows of unlogged and in-memory tables, so a restore
// that would empty one needs a person's consent.

package database

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/loss"
)

// savedInfix follows a database's name in that of a file with its volatile rows.
const savedInfix = ".rows."

// WithAllRows has the rows of a database's volatile tables lie in the server's directory, while
// take makes a snapshot of that. A server that cannot save them must not prevent the snapshot,
// which may be a part of its repair.
func (c *Client) WithAllRows(ctx context.Context, db *spec.AppDatabase, snapshot string, take func() error) error {
	server, err := c.server(ctx, db)
	if err != nil {
		return take()
	}
	save := request(Save, server, db, token())
	save.Snapshot = snapshot
	if err := c.Send(ctx, server, save); err != nil {
		c.Say(fmt.Sprintf("If the database has unlogged or MEMORY tables, this snapshot lacks their rows: %v", err))
	}
	err = take()
	_ = c.removeSavedRows(db) // they count for no other snapshot, and the next one tries again
	return err
}

func (c *Client) removeSavedRows(db *spec.AppDatabase) error {
	root, err := os.OpenRoot(c.Mount)
	if err != nil {
		return err
	}
	defer root.Close()
	dir := strings.TrimPrefix(db.Server, "/")
	entries, err := fs.ReadDir(root.FS(), dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), db.Name+savedInfix) {
			err = errors.Join(err, root.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// savedRows names the file in a server's directory, or in a copy of it.
func (j *job) savedRows(dir string) string {
	return filepath.Join(dir, fmt.Sprintf("%s%s%.8x", j.original().name, savedInfix, sha256.Sum256([]byte(j.Snapshot))))
}

func (j *job) hasSavedRows() bool {
	_, err := os.Lstat(j.savedRows(j.scratch))
	return err == nil
}

// saveRows gives the file its name once it is whole.
func (j *job) saveRows(write func(io.Writer) error) error {
	path := j.savedRows(j.dir)
	if err := writeSynced(path+unfinished, os.O_TRUNC, write); err != nil {
		return err
	}
	return publish(path)
}

func writeSynced(path string, flag int, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|flag, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Sync(), f.Close())
}

// checkNoneEmptied takes the volatile tables that are empty in the snapshot, and those filled now.
func (j *job) checkNoneEmptied(lacking, filled []string) error {
	if len(lacking) == 0 {
		return nil
	}
	losesRows := slices.ContainsFunc(lacking, func(t string) bool { return slices.Contains(filled, t) })
	what := fmt.Sprintf("lacks the rows of %s, as the server does not keep those on disk", nameTables(lacking))
	person := loss.Person{Say: func(text string) {
		if j.Out != nil {
			fmt.Fprint(j.Out, text)
		}
	}}
	err := person.Accept(loss.Loss{What: "The snapshot " + what + ".", Named: j.MayEmpty || !losesRows,
		Advice: "To go back with such tables empty, give the rollback --allow-empty-tables"})
	if err != nil {
		return fmt.Errorf("the snapshot %s, so %s", what, honeyant.Plain(err))
	}
	return nil
}

// compareChecksums takes a line for each table, which begins with its name and a tab.
func compareChecksums(want, got string) error {
	if want == got {
		return nil
	}
	counts := map[string]int{}
	for line := range strings.SplitSeq(want+"\n"+got, "\n") {
		counts[line]++
	}
	var names []string
	for line, count := range counts {
		if name, _, _ := strings.Cut(line, "\t"); count == 1 && name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return notExact(nameTables(slices.Compact(names)))
}

func notExact(what string) error {
	return fmt.Errorf("%s would not come back exactly: the checksums differ after a trial. See: honeyant help app-databases#going-back", what)
}

// rowSum is a checksum of lines, whatever their order.
type rowSum [sha256.Size]byte

// sumLines adds up the lines that isRow accepts, without the punctuation that follows a row.
func sumLines(ctx context.Context, write func(io.Writer) error, isRow func(line string) bool) (sum rowSum, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for in := bufio.NewReader(produce(ctx, write)); ; {
		line, err := in.ReadString('\n')
		if err == io.EOF {
			return sum, nil
		}
		if err != nil {
			return sum, err
		}
		if isRow(line) {
			for i, b := range sha256.Sum256([]byte(strings.TrimRight(line, ",;\n"))) {
				sum[i] += b
			}
		}
	}
}

// lines returns none for an empty text.
func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}
