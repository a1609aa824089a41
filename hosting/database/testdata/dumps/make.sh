#!/bin/bash
# Writes the dumps in this folder with the real tools, from shop.mysql and shop.pgsql.
#
#   MYSQL=DIR POSTGRES=DIR ./make.sh
#
# The two directories have the programs of MySQL 8 and of PostgreSQL 18. It also needs root, and
# Debian's mariadb-server, postgresql, phpmyadmin, adminer, php-mysql and php-pgsql. Its servers
# run in a network and a process namespace of their own, and end with it.
set -euo pipefail
: "${MYSQL:?}" "${POSTGRES:?}"
[ $$ = 1 ] || exec unshare --net --pid --fork --mount-proc "$0"
cd "$(dirname "$0")"
ip link set lo up
tmp=$(mktemp -d)
chmod 777 "$tmp"
trap 'rm -rf "$tmp"' EXIT
await() { for _ in $(seq 300); do "$@" >/dev/null 2>&1 && return; sleep 1; done; "$@"; }
nobody() { setpriv --reuid=65534 --regid=65534 --clear-groups env -C / "$@"; }

"$MYSQL/mysqld" --no-defaults --initialize-insecure --user=root --datadir="$tmp/mysql"
"$MYSQL/mysqld" --no-defaults --user=root --datadir="$tmp/mysql" --socket="$tmp/mysql.sock" --skip-networking --mysqlx=0 \
  --gtid-mode=on --enforce-gtid-consistency &
mariadb-install-db --no-defaults --user=root --datadir="$tmp/mariadb" --skip-test-db >/dev/null
mariadbd --no-defaults --user=root --datadir="$tmp/mariadb" --socket="$tmp/mariadb.sock" --skip-networking &
nobody "$POSTGRES/initdb" --no-sync --locale=C.UTF-8 -U postgres -D "$tmp/18" >/dev/null
nobody "$POSTGRES/postgres" -F -D "$tmp/18" -k "$tmp" -p 5418 &
debian=$(dirname /usr/lib/postgresql/*/bin/initdb)
nobody "$debian/initdb" --no-sync --locale=C.UTF-8 -U postgres -D "$tmp/15" >/dev/null
nobody "$debian/postgres" -F -D "$tmp/15" -k "$tmp" -p 5415 &
php=(php -d "mysqli.default_socket=$tmp/mariadb.sock" -d "session.save_path=$tmp" -q)
"${php[@]}" -S 127.0.0.1:8001 -t /usr/share/phpmyadmin &
"${php[@]}" -S 127.0.0.1:8002 -t /usr/share/adminer &

mysql=(--no-defaults -uroot -S "$tmp/mysql.sock")
await "$MYSQL/mysql" "${mysql[@]}" -e 'select 1'
"$MYSQL/mysql" "${mysql[@]}" <shop.mysql
"$MYSQL/mysqldump" "${mysql[@]}" shop >mysqldump-8.sql
"$MYSQL/mysqldump" "${mysql[@]}" --routines --databases shop >mysqldump-8-databases.sql

mariadb=(--no-defaults -uroot -S "$tmp/mariadb.sock")
await mariadb "${mariadb[@]}" -e "create user web@localhost identified by 'web'; grant all on *.* to web@localhost"
mariadb "${mariadb[@]}" <shop.mysql
mariadb-dump "${mariadb[@]}" shop >mariadb-dump.sql
python3 export.py phpmyadmin http://127.0.0.1:8001/index.php '/database/export&db=shop' >phpmyadmin.sql
python3 export.py phpmyadmin http://127.0.0.1:8001/index.php /server/export >phpmyadmin-server.sql
python3 export.py adminer http://127.0.0.1:8002/adminer/ server=localhost >adminer-mysql.sql

export PGHOST=127.0.0.1 PGUSER=postgres PGCLIENTENCODING=UTF8
for port in 5415 5418; do
  await psql -p $port -c "create role web login superuser password 'web'"
  psql -p $port -qX -v ON_ERROR_STOP=1 <shop.pgsql
done
"$debian/pg_dump" -p 5415 --format=custom shop >pg_dump-15.custom
"$POSTGRES/pg_dump" -p 5418 shop >pg_dump-18.sql
"$POSTGRES/pg_dump" -p 5418 --clean --inserts --schema=public shop >pg_dump-18-clean.sql
"$POSTGRES/pg_dump" -p 5418 --create shop >pg_dump-18-create.sql
"$POSTGRES/pg_dump" -p 5418 --format=custom shop >pg_dump-18.custom
"$POSTGRES/pg_dump" -p 5418 --format=tar shop | gzip -n >pg_dump-18.tar.gz
python3 export.py adminer http://127.0.0.1:8002/adminer/ pgsql=127.0.0.1:5415 >adminer-postgres.sql
bzip2 <mariadb-dump.sql >mariadb-dump.sql.bz2
