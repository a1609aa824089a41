package systemd_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// greedyTenant has what differs between the servers. sql runs its argument as an application does.
type greedyTenant struct {
	kind, sql, sleep, grow string
	share                  int
}

// TestGreedOfDatabases lets one application take connections and space, beside a neighbour on the
// same server.
func TestGreedOfDatabases(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "greed" {
		t.Skip("fills machines with systemd: run make suite NAME=greed")
	}
	for _, tenant := range []greedyTenant{
		{"postgres", `psql -XAtq "$DATABASE_URL" -c "$1"`, "select pg_sleep(200)",
			"insert into log select string_agg(md5(random()::text), '') from generate_series(1, 60000) n group by n / 30", 50},
		{"mariadb", `MYSQL_PWD=$DB_PASSWORD mariadb -h $DB_HOST -P $DB_PORT -u $DB_USER $DB_NAME -Nse "$1"`, "select sleep(200)",
			"insert into log select hex(random_bytes(500)) from seq_1_to_2000", 100},
	} {
		if regexp.MustCompile(*survivalRounds).MatchString("app-" + tenant.kind) {
			t.Run(tenant.kind, tenant.take)
		}
	}
}

func (d greedyTenant) take(t *testing.T) {
	g := &greed{fleet: newFleet(t, 1)}
	g.here = g.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN", "--bind="+t.TempDir()+":/var/lib/honeyant")
	g.here.do("systemctl", "start", "ssh")
	g.shell("honeyant up --capacity 1GiB --allow services " + strings.Join(g.hosts, " "))
	g.here.write("/root/app/sql", d.sql)
	for _, app := range []string{"greedy", "shop"} {
		g.must(fmt.Sprintf("honeyant deploy /root/app --name %s --db %s -- sleep infinity; honeyant app exec %[1]s -- sh sql 'create table log (line text)'", app, d.kind))
	}
	order := func() {
		t.Helper()
		g.expect(g.here, "stored", `honeyant app exec shop -- sh sql "insert into log values ('x')" && echo stored`)
	}
	status := func(text string) {
		t.Helper()
		g.expect(g.here, text, fmt.Sprintf("for n in $(seq 40); do honeyant status | grep -A3 '%s' && break; sleep 2; done", text))
	}
	fill := fmt.Sprintf(`honeyant app exec greedy -- sh -c 'for n in $(seq 300); do sh sql "$0" || exit; sleep 0.2; done' "%s" || echo refused`, d.grow)

	g.expect(g.here, "colony-", `printf '%s\n' '\! id -un' | honeyant app exec shop --db`)

	g.must(fmt.Sprintf(`honeyant app exec greedy -- sh -c 'for n in $(seq %d); do sh sql "$0" & done; wait' '%s' >/root/leak 2>&1 & echo $! >/root/pid`, d.share+5, d.sleep))
	status("The database of greedy refuses further connections")
	order()
	g.must("kill $(cat /root/pid)")
	g.must("honeyant service restart $C/" + d.kind) // a sleeping session outlasts its client

	g.must("honeyant quota set $C/apps/greedy 20MB")
	g.expect(g.here, "refused", fill)
	status("its quota is 19")
	order()
	g.must(`echo 'truncate table log' | honeyant app exec greedy --db; honeyant quota rm $C/apps/greedy
		until honeyant app exec greedy -- sh sql "insert into log values ('x')"; do sleep 2; done`)

	g.expect(g.here, noSpace, "dd if=/dev/urandom bs=1M count=2000 conv=fsync of=$C/filled")
	g.expect(g.here, "refused", fill)
	status("colony is nearly full")
	for range 8 {
		order()
	}
}
