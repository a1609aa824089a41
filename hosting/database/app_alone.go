// This file checks that nobody else writes to an application's database, before a failed migration
// is undone. It changes no row, and any error counts as "not alone".

package database

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// Alone fails if somebody is connected to the database, or if another user was let into it.
	Alone Step = "alone"
	// leavePatience lets the server notice that the application's own connections have ended.
	leavePatience = 3 * time.Second
	// aloneDeadline bounds the question, since visitors wait meanwhile.
	aloneDeadline = 30 * time.Second
	// volatileDeadline bounds the search for volatile tables, which must not make the check fail.
	volatileDeadline = 3 * time.Second
	// allOnDisk answers Alone with a snapshot's name, if Save would have nothing to do.
	allOnDisk = "all on disk\n"
)

// These print a line for each other user of the database {name}.
const (
	postgresOthers = `select usename || ' is connected' from pg_stat_activity where datname = '{name}' and backend_type = 'client backend'
union select pg_get_userbyid(grantee) || ' has been let in' from pg_database, aclexplode(datacl) where datname = '{name}' and grantee <> datdba;`
	mariaDBOthers = `select concat(user, ' is connected') from information_schema.processlist where db = '{name}' or user = '{name}';
select concat(user, ' has been let in') from mysql.db where '{name}' like db and user <> '{name}';
select distinct concat(user, ' has been let in') from mysql.tables_priv where db = '{name}' and user <> '{name}';`
)

// CheckAlone fails unless a database is only its stopped application's.
// snapshot names one that follows at once, or is "". Most databases have no volatile tables, and
// the same request finds that out. isWhole then says that the snapshot needs no WithAllRows.
func (c *Client) CheckAlone(ctx context.Context, db *spec.AppDatabase, snapshot string) (isWhole bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, aloneDeadline)
	defer cancel()
	server, err := c.server(ctx, db)
	if err != nil {
		return false, err
	}
	var answer strings.Builder
	alone := request(Alone, server, db, token())
	alone.Snapshot, alone.Out = snapshot, &answer
	err = c.Send(ctx, server, alone)
	return err == nil && answer.String() == allOnDisk, err
}

// serveAlone leaves volatile rows, and any trouble with them, to Save. That may take much longer.
func (j *job) serveAlone(ctx context.Context, e appEngine) error {
	if err := j.checkAlone(ctx); err != nil || j.Snapshot == "" || j.Out == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, volatileDeadline)
	defer cancel()
	if hasAny, err := e.hasVolatile(ctx); err != nil || hasAny {
		return nil
	}
	_, err := io.WriteString(j.Out, allOnDisk)
	return err
}

func (j *job) checkAlone(ctx context.Context) error {
	client, query := mariaDBApp{j}.live().admin(), mariaDBOthers
	if j.recipe.Name == "postgres" {
		client, query = postgresApp{j}.live(), postgresOthers
	}
	for began := time.Now(); ; {
		others, err := client.ask(ctx, strings.ReplaceAll(query, "{name}", j.name))
		if others == "" || err != nil {
			return err
		}
		first, _, _ := strings.Cut(others, "\n")
		if time.Since(began) > leavePatience || !strings.Contains(others, " is connected") {
			return fmt.Errorf("the user %s", first)
		}
		if err := wait.For(ctx, pace); err != nil {
			return err
		}
	}
}
