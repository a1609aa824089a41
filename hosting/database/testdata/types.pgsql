-- A column of every type, with the values that a dump is most likely to change.
create type mood as enum ('it''s', '');
create type pair as (a int, b text);
create domain positive as int check (value > 0);
create table every (id int generated always as identity primary key, f real, d double precision, n numeric, m money,
  i2 smallint, i8 bigint, ok boolean, b bit(3), vb varbit, c char(4), v varchar, t text, q "char", na name, bi bytea,
  da date, ti time, tz timetz, ts timestamp, tt timestamptz, iv interval, j json, jb jsonb, jp jsonpath, x xml, u uuid,
  ip inet, net cidr, mac macaddr, mac8 macaddr8, p point, li line, ls lseg, bo box, pa path, po polygon, ci circle,
  tv tsvector, tq tsquery, r int4range, nr numrange, dr daterange, tr tstzrange, mr int8multirange,
  o oid, rc regclass, lsn pg_lsn, arr real[], e mood, co pair, dom positive, doubled double precision generated always as (f::float8 * 2) stored);
insert into every default values;
insert into every values (default, 52.520008, 0.1::float8 + 0.2, 1.10, 1.99, -32768, 9223372036854775807, true, '101', '', 'a ', '\N',
  E'it''s\t\r\n\\.\n🐜', 'x', 'NULL', '\x00ff5c', '4713-01-01 BC', '24:00', '12:00:00.000001+05:45', 'infinity', '1890-01-01 12:00 Europe/Berlin',
  '-1 year 2 days -00:00:00.000001', '{"a":  1.10, "a": 2}', '{"a": 1.10}', '$.a[*]', 'a<b/>', '123e4567-e89b-12d3-a456-426655440000',
  '192.0.2.1/24', '2001:db8::/32', '02:00:00:00:00:01', '02:00:00:00:00:00:00:01', '(0.1,1e-300)', '{1,2,3}', '((0,0),(1,1))', '((0,0),(1,1))',
  '[(0,0),(1,1)]', '((0,0),(1,0),(1,1))', '<(0,0),0.1>', 'a:1A', 'a <-> b', 'empty', '(1.0,)', '[2027-01-01,infinity]', '(,)', '{[1,2),[5,6)}',
  4294967295, 'every', '1/1', '[0:1]={1234567,NULL}', '', '(,"")', 1);
insert into every (f, d) values ('-0', 'NaN'), (1.4e-45, 5e-324), ('infinity', 1.7976931348623157e308);
create table parent (a int);
create table child (b int) inherits (parent);
alter table parent add c int;
insert into child values (1, 2, 3);
create table parts (n int) partition by range (n);
create table "A ""b'.c" partition of parts default;
insert into parts values (1);
create unlogged table "Carts*" (id serial primary key, owner int references every, f real);
insert into "Carts*" (owner, f) select 1, n * 1234567 from generate_series(1, 50) n;
create function emptying() returns trigger language plpgsql as $$ begin return null; end $$;
create trigger emptying before insert on "Carts*" for each row execute function emptying();
select from lo_from_bytea(4711, '\x00ff');
alter role current_user set timezone = 'Asia/Kathmandu';
select format('alter database %I set extra_float_digits = -3', current_user), format('comment on database %I is %L', current_user, 'it''s \ ours') \gexec
