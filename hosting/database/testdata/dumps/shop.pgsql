-- The rows look like statements that a load drops.
create role shop;
create role reader;
create database shop owner shop;
alter database shop set work_mem = '8MB';
\connect shop
create extension pg_stat_statements;
set role shop;
create table customers (id serial primary key, name text not null, photo bytea);
create table orders (id serial primary key, customer int references customers, price numeric(9, 2));
insert into customers (name, photo) values ('Zoë 🐜', '\x00ff270a0d5c1a80'),
  (E'it''s \\;\nALTER TABLE customers OWNER TO x;\n\\connect other\n\\.\n-- PostgreSQL database dump complete', null);
insert into orders (customer, price) values (1, 9.99), (2, 5);
create function seven() returns int language plpgsql as $$ begin
perform 1;
GRANT select on orders to public;
return 7; end $$;
grant select on orders to reader;
select lo_from_bytea(4711, '\x00ff27');
