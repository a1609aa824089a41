// MariaDB cannot rename a database. So a dump is kept in a file, tried in a second database, and
// then loaded as a restore would load it.
//
// Invariant: the trial has a user of its own, so no line of the dump reaches the present data.

package database

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// definer is how mariadb-dump and mysqldump name the owner of a view, trigger, routine or event.
// Without it, that belongs to whoever loads it. No row begins a line so.
var definer = regexp.MustCompile("^((?:/\\*!\\d+ CREATE\\*/ )?/\\*!\\d+ |CREATE )DEFINER=`[^`]*`@`[^`]*`")

// trial is the second database and its user.
func (m mariaDBApp) trial() mariaDBServer {
	j := *m.job
	j.name += "_new"
	return mariaDBApp{&j}.live()
}

// spool is the dump of a load. It has the ending .new until all of it has been tried.
func (m mariaDBApp) spool() string { return filepath.Join(m.dir, m.name+".dump."+m.Attempt) }

func (m mariaDBApp) stage(ctx context.Context) error {
	if err := m.discard(ctx); err != nil {
		return err
	}
	f, err := os.OpenFile(m.spool()+unfinished, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = copyWithoutDefiners(f, m.In)
	return errors.Join(err, f.Close())
}

func copyWithoutDefiners(to io.Writer, from io.Reader) error {
	in, out := bufio.NewReader(from), bufio.NewWriter(to)
	for begins := true; ; {
		piece, err := in.ReadSlice('\n')
		if begins && definer.Match(piece) {
			piece = definer.ReplaceAll(piece, []byte("$1"))
		}
		begins = err == nil
		_, failed := out.Write(piece)
		switch {
		case failed != nil:
			return failed
		case err == io.EOF:
			return out.Flush()
		case err != nil && err != bufio.ErrBufferFull:
			return err
		}
	}
}

func (m mariaDBApp) seal(ctx context.Context) error {
	err := m.trial().load(ctx, m.spool()+unfinished)
	if errors.Is(err, fs.ErrNotExist) {
		return errNotPrepared
	}
	if err := errors.Join(err, m.dropTrial(ctx)); err != nil {
		return err
	}
	return publish(m.spool())
}

func (m mariaDBApp) dropTrial(ctx context.Context) error {
	s := m.trial()
	return s.admin().tell(ctx, s.fill("kill connection user {name}; drop database if exists {name}; drop user if exists {name}@'%';"))
}

func (m mariaDBApp) discard(ctx context.Context) error {
	entries, err := os.ReadDir(m.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), m.name+".dump.") {
			continue
		}
		if err := m.dropTrial(ctx); err != nil {
			return err
		}
		if err := os.Remove(filepath.Join(m.dir, e.Name())); err != nil {
			return err
		}
	}
	return os.RemoveAll(m.live().pending + unfinished)
}
