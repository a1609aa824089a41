// This file loads a dump into PostgreSQL. The administrator first creates extensions such as
// PostGIS and lends them to the application, but only in a database in which the application has
// run nothing yet.

package database

import (
	"context"
	"fmt"
	"slices"
)

// In these texts, {name} is the database and its user.
const (
	// A dump has the rows that people have added to such tables, as to PostGIS's spatial_ref_sys.
	postgresOpenTables = `select format('grant select, %s on %s to {name}', case relkind when 'S' then 'update' else 'insert' end, c.oid::regclass)
  from pg_extension e join pg_class c on c.oid = any(e.extconfig) \gexec
`
	// The database's comment tells this load from a later one.
	postgresLend = `update pg_extension set extowner = '{name}'::regrole;
comment on database "{name}.new" is '{attempt}';
`
	postgresIsStaged = `select 1 from pg_database where datname = '{name}.new' and shobj_description(oid, 'pg_database') = '{attempt}';`
	// Only the extensions that the application has made itself depend on its role.
	postgresTakeBack = `update pg_extension e set extowner = current_user::text::regrole where not exists (select from pg_shdepend, pg_database d
  where d.datname = current_database() and dbid = d.oid and classid = 'pg_extension'::regclass and objid = e.oid and refobjid = '{name}'::regrole);
comment on database "{name}.new" is null;
`
	postgresTables = `set role none; select c.oid::regclass::text from ` + postgresOwn + ` and relkind in ('r', 'p') order by 1;`
	postgresGuests = `select distinct pg_get_userbyid(grantee) from pg_database, aclexplode(datacl) where datname = '{name}' and grantee <> 0;`
)

// stage also makes the extensions that the administrator has given the present database.
func (p postgresApp) stage(ctx context.Context) error {
	extensions, err := p.psql(p.Port, p.name).ask(ctx, p.fill(postgresExtensions))
	if err != nil {
		return err
	}
	for _, name := range p.Extensions {
		if slices.Contains(safeExtensions, name) {
			extensions += fmt.Sprintf("\ncreate extension if not exists %s schema public cascade;", name)
		}
	}
	if err := p.provideStaging(ctx, extensions); err != nil {
		return err
	}
	if err := p.psql(p.Port, p.name+".new").tell(ctx, p.fill(postgresLend)); err != nil {
		return err
	}
	return p.live().tell(ctx, p.fill(postgresMakeRoom))
}

func (p postgresApp) provideStaging(ctx context.Context, extensions string) error {
	if err := p.discard(ctx); err != nil {
		return err
	}
	staging := p.name + ".new"
	if err := p.provide(ctx, staging); err != nil {
		return err
	}
	err := p.psql(p.Port, staging).tell(ctx, extensions+"\n"+p.fill(postgresOpenTables))
	if err != nil {
		return fmt.Errorf("%w. Each machine that may run PostgreSQL needs the extension's package; see: honeyant help app-databases#extensions", err)
	}
	return nil
}

func (p postgresApp) seal(ctx context.Context) (loaded tableSummary, _ error) {
	staged, err := p.live().ask(ctx, p.fill(postgresIsStaged))
	if err != nil {
		return loaded, err
	}
	if staged == "" {
		return loaded, errNotPrepared
	}
	tables, err := p.psql(p.Port, p.name+".new").ask(ctx, p.fill(postgresTakeBack)+postgresTables)
	if err != nil {
		return loaded, err
	}
	settings, err := p.live().ask(ctx, p.fill(postgresSettings))
	if err != nil {
		return loaded, err
	}
	return tableSummary{Tables: lines(tables)}, p.live().tell(ctx, settings+"\n"+p.fill(postgresSeal))
}

func (p postgresApp) summarize(ctx context.Context) (tableSummary, error) {
	roles, err := p.live().ask(ctx, p.fill(postgresGuests))
	if err != nil {
		return tableSummary{}, err
	}
	tables, err := p.psql(p.Port, p.name).ask(ctx, postgresTables)
	return tableSummary{Tables: lines(tables), Roles: lines(roles)}, err
}
