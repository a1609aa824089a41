// This file loads a dump into MariaDB, which cannot rename a database. The dump is first tried in a
// second database under a separate user, so it cannot reach the present data. It is then loaded
// like a restore.

package database

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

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
	_, err = io.Copy(f, m.In)
	return errors.Join(err, f.Close())
}

func (m mariaDBApp) seal(ctx context.Context) (loaded tableSummary, _ error) {
	err := m.trial().load(ctx, m.spool()+unfinished)
	if errors.Is(err, fs.ErrNotExist) {
		return loaded, errNotPrepared
	}
	if err == nil {
		loaded, err = m.trial().summarize(ctx)
	}
	if err := errors.Join(err, m.dropTrial(ctx)); err != nil {
		return loaded, err
	}
	return loaded, publish(m.spool())
}

func (m mariaDBApp) summarize(ctx context.Context) (tableSummary, error) {
	return m.live().summarize(ctx)
}

func (s mariaDBServer) summarize(ctx context.Context) (tableSummary, error) {
	const query = "select version(); select table_name from information_schema.tables where table_schema = '{name}' and table_type <> 'VIEW' order by 1;"
	answer, err := s.admin().with("--default-character-set=utf8mb4").ask(ctx, s.fill(query))
	version, tables, _ := strings.Cut(answer, "\n")
	return tableSummary{Version: version, Tables: lines(tables)}, err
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
