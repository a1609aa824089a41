// This file upgrades MariaDB's data with mariadb-upgrade. They get their name back only after a
// second start has read each table.

package database

import (
	"context"
	"path/filepath"
	"syscall"
)

const (
	// mariaDBAsBefore goes to the top of my.cnf, so that a person's own settings count for more.
	mariaDBAsBefore = `# Applications behave as before the upgrade: new tables sort like the old ones, and an update
# does not fail because another transaction has changed its row.
[mariadbd]
loose_character_set_collations = ""
loose_innodb_snapshot_isolation = OFF

`
	// mariaDBChanged is the first version with one of those other defaults.
	mariaDBChanged = "11.5"

	mariaDBReadAll = "select concat('select count(*) from `', replace(table_schema, '`', '``'), '`.`', replace(table_name, '`', '``'), '`;')\n" +
		"from information_schema.tables where table_type in ('BASE TABLE', 'SYSTEM VERSIONED') and table_schema <> 'performance_schema';"
)

func (u *upgrade) convertMariaDB(ctx context.Context, from string) error {
	const staging = dataDir + unfinished
	if err := u.setAside(staging); err != nil {
		return err
	}
	if IsNewer(mariaDBChanged, from) && !IsNewer(mariaDBChanged, u.Version) {
		settings, err := read(u.root, mariaDBSettings)
		if err != nil {
			return err
		}
		if err := u.write(mariaDBSettings, mariaDBAsBefore+string(settings)); err != nil {
			return err
		}
	}
	s := mariaDBApp{u.job}.live()
	admin := s.admin().with("--raw", "--default-character-set=utf8mb4")
	server := tool{line: []string{u.program, "--defaults-file=" + filepath.Join(u.dir, mariaDBSettings), "--datadir=" + filepath.Join(u.dir, staging),
		"--socket=" + s.socket, "--pid-file=" + u.RunDir + "/pid", "--skip-networking", "--skip-slave-start", "--event-scheduler=OFF"}}
	err := u.withScratch(ctx, server, syscall.SIGTERM, admin, func() error {
		mend := tool{[]string{"mariadb-upgrade", "--no-defaults", "--skip-ssl", "--socket=" + s.socket, "--user=" + ownName(), "--force"}, []string{OwnTemp(u.RunDir)}}
		return mend.tell(ctx, "")
	})
	if err != nil {
		return err
	}
	err = u.withScratch(ctx, server, syscall.SIGTERM, admin, func() error {
		reads, err := admin.ask(ctx, mariaDBReadAll)
		if err != nil {
			return err
		}
		return admin.tell(ctx, reads)
	})
	if err != nil {
		return err
	}
	return u.rename(staging, dataDir)
}
