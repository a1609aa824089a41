package trash_test

import (
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs"
)

func TestOldLogsAndSessionsDoNotStay(t *testing.T) {
	run(t, 0, func(t *testing.T, r *rig) {
		for _, dir := range []string{"db", "db/appendonlydir", "db/pg_wal", "appendonlydir", ".honeyant", ".honeyant/php-sessions", ".honeyant/sessions", ".honeyant/sessions/www"} {
			r.ok(r.a.Mkdir(dir))
		}
		_, err := vfs.OwnersOf(r.v).Take(t.Context(), r.stat("db").Ino, "run", false)
		r.ok(err)
		const aof, wal = "appendonlydir/appendonly.aof.", "db/pg_wal/00000001000000000000000"
		deleted := []string{"db/" + aof + "9.incr.aof", "db/" + aof + "9.base.rdb", aof + "1.incr.aof", wal + "9", ".honeyant/php-sessions/sess_1", ".honeyant/sessions/www/sess_2"}
		for _, name := range append(deleted, "db/"+aof+"10.incr.aof", aof+"2.incr.aof", wal+"A", wal+"B") {
			r.add(name, "data", true)
		}
		r.remove(deleted...)
		time.Sleep(2 * time.Minute)
		r.remove(wal + "A") // a slow rm -r
		time.Sleep(10 * time.Second)
		r.remove(wal + "B")
		time.Sleep(2 * time.Minute)
		r.expect("/"+aof+"1.incr.aof", "/db/"+aof+"9.base.rdb", "/"+wal+"A", "/"+wal+"B")
	})
}
