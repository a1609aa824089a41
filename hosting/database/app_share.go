// This file limits an application's connections, and can make its database stop growing while it
// stays readable. No limit is lower than that of a whole server of 0.7.0, and a limit that a person
// has set stays.

package database

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// turnDeadline is how long Share waits for a restore or a load of the same database.
const turnDeadline = 2 * time.Second

var overrulesLimit = lazyregexp.New(`(?im)^\s*(max[-_]connections|!?include)`)

// Usage is what one application has of its server.
type Usage struct {
	Bytes       int64 `json:"bytes"`
	Connections int   `json:"connections"`
	Limit       int   `json:"limit"` // of connections; 0: none
	Held        bool  `json:"held"`
}

// In these texts, {name} is the database and its user, and {usual} is what hasUsualLimit says. A
// person who has raised max_connections may have done that for one application.
const (
	postgresLimit = `select format('alter role {name} connection limit %s', case when most = 100 and {usual} then 50 else greatest(50, most * 9 / 10) end)
  from pg_roles, cast(current_setting('max_connections') as int) most where rolname = '{name}' and rolconnlimit < 0 \gexec
`
	postgresUsage = `select rolname, pg_database_size(d.oid),
  (select count(*) from pg_stat_activity where usesysid = r.oid and backend_type = 'client backend'),
  greatest(rolconnlimit, 0), coalesce('honeyant.held=on' = any(rolconfig), false)::int
  from pg_roles r join pg_database d on datname = rolname where rolname ^@ 'app_';
`
	// A session keeps the settings with which it began.
	postgresHold = `alter role {name} set honeyant.held = on;
alter role {name} set default_transaction_read_only = on;
select pg_terminate_backend(pid) from pg_stat_activity where usename = '{name}' and datname = '{name}';
`
	postgresRelease = `select 'alter role {name} reset default_transaction_read_only', 'alter role {name} reset honeyant.held',
  'select pg_terminate_backend(pid) from pg_stat_activity where usename = ''{name}'' and datname = ''{name}'''
  from pg_roles where rolname = '{name}' and 'honeyant.held=on' = any(rolconfig) \gexec
`

	mariaDBLimit = "set @limit = (select concat('alter user {name}@''%'' with max_user_connections ', \n" +
		"if(@@max_connections = 200 and {usual}, 100, greatest(100, @@max_connections * 9 div 10)))\n" +
		"from mysql.user where user = '{name}' and host = '%' and max_user_connections = 0 and @@global.max_user_connections = 0);\n" +
		"execute immediate coalesce(@limit, 'do 0');\n"
	mariaDBUsage = "select u.user, 0, (select count(*) from information_schema.processlist p where binary p.user = binary u.user),\n" +
		"greatest(0, if(u.max_user_connections = 0, @@global.max_user_connections, u.max_user_connections)), d.insert_priv = 'N' and d.delete_priv = 'Y'\n" +
		"from mysql.user u join mysql.db d on d.user = u.user and d.host = u.host and replace(d.db, '\\\\', '') = u.user\n" +
		"where u.user like 'app%' and u.host = '%';\n"
	mariaDBHold    = "revoke insert, update, create on `{pattern}`.* from {name}@'%';\nkill connection user {name};\n"
	mariaDBRelease = "grant all on `{pattern}`.* to {name}@'%';\nkill connection user {name};\n"
)

// WritablePostgres is a value of PGOPTIONS that lets a held application's user delete rows.
const WritablePostgres = "-c default_transaction_read_only=off"

// measure prints the Usage of all applications, by the names of their databases.
func (j *job) measure(ctx context.Context, e appEngine) error {
	all, err := e.usage(ctx)
	if err != nil {
		return err
	}
	return json.NewEncoder(j.Out).Encode(all)
}

func parseUsage(rows string) (map[string]Usage, error) {
	all := map[string]Usage{}
	for row := range strings.Lines(rows) {
		name, figures, _ := strings.Cut(row, "\t")
		if !plainName.MatchString(name) {
			continue
		}
		var u Usage
		_, err := fmt.Sscan(figures, &u.Bytes, &u.Connections, &u.Limit, &u.Held)
		if err != nil {
			return nil, fmt.Errorf("the server has answered %q: %w", row, err)
		}
		all[name] = u
	}
	return all, nil
}

func (p postgresApp) usage(ctx context.Context) (map[string]Usage, error) {
	rows, err := p.live().with("-F", "\t").ask(ctx, postgresUsage)
	if err != nil {
		return nil, err
	}
	return parseUsage(rows)
}

func (p postgresApp) share(ctx context.Context) error {
	change := postgresRelease
	if p.Hold {
		change = postgresHold
	}
	return p.live().tell(ctx, p.fill(postgresLimit+change))
}

// usage adds the files up, since the server's own figures are estimates that lag behind.
func (m mariaDBApp) usage(ctx context.Context) (map[string]Usage, error) {
	rows, err := m.live().admin().ask(ctx, mariaDBUsage)
	if err != nil {
		return nil, err
	}
	all, err := parseUsage(rows)
	for name, u := range all {
		files, _ := os.ReadDir(filepath.Join(m.data, name)) // a load replaces it
		for _, file := range files {
			info, err := file.Info()
			if err == nil {
				u.Bytes += info.Size()
			}
		}
		all[name] = u
	}
	return all, err
}

func (m mariaDBApp) share(ctx context.Context) error {
	all, err := m.usage(ctx)
	if err != nil {
		return err
	}
	sql := mariaDBLimit
	switch {
	case m.Hold:
		sql += mariaDBHold
	case all[m.name].Held:
		sql += mariaDBRelease
	}
	return m.live().admin().tell(ctx, m.live().fill(sql))
}

// hasUsualLimit reports whether the recipe's own line for connections is the one that counts. A
// person may have chosen the same number in a later line, another file, or by ALTER SYSTEM.
func (j *job) hasUsualLimit() string {
	file, line := filepath.Join(j.dir, mariaDBSettings), mariaDBConnections
	if j.recipe == postgreSQL {
		file, line = filepath.Join(j.data, "postgresql.conf"), postgresConnections
	}
	text, _ := os.ReadFile(file) // then it has not
	_, later, found := strings.Cut(string(text), line)
	altered, _ := os.ReadFile(filepath.Join(j.data, "postgresql.auto.conf")) // MariaDB has none
	return fmt.Sprint(found && !overrulesLimit.MatchString(later) && !overrulesLimit.Match(altered))
}

// widen doubles the connections in settings that 0.7.0 has written, unless a person has changed
// those. So an application keeps all that it could have, and the others get as much.
func widen(settings, released, now string) {
	text, err := os.ReadFile(settings)
	if err == nil && strings.Contains(string(text), released) {
		_ = replace(settings, strings.Replace(string(text), released, now, 1)) // a full colony must not keep the server from starting
	}
}
