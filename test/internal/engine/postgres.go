package engine

// Postgres is a script for Image. With it, `sh /start` runs the host's PostgreSQL like the usual
// image, as user 999.
const Postgres = `bin=$(ls -d /usr/lib/postgresql/*/bin | tail -1)
for program in initdb postgres psql; do ln -s $bin/$program bin/; set -- "$@" $bin/$program; done
cp --parents -L "$@" $(ldd "$@" | grep -o '/[^ ]*\.so[^ ]*' | sort -u) ${bin%bin}lib/plpgsql.so ${bin%bin}lib/dict_snowball.so .
cp --parents -rL /usr/share/postgresql/*/postgres.bki /usr/share/postgresql/*/*.sql /usr/share/postgresql/*/*.sample /usr/share/postgresql/*/*.txt \
  /usr/share/postgresql/*/extension/plpgsql* /usr/share/postgresql/*/timezonesets /usr/share/zoneinfo/UTC .
echo postgres:x:999:999::/tmp:/bin/sh >etc/passwd
mkdir -p var/run/postgresql var/lib/postgresql/data
chown 999:999 var/run/postgresql var/lib/postgresql/data
cat >start <<'END'
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb --auth=scram-sha-256 --pwfile=/tmp/password || exit
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
fi
exec postgres -c 'listen_addresses=*'
END`
