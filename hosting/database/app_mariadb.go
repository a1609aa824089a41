// This file manages an application's database on MariaDB, which cannot rename one. A restore checks
// a dump on the scratch server, locks the application out, and loads the dump in place. The dump is
// loaded only while the server refuses the application's password, since the trash or a snapshot
// could bring an old dump file back.

package database

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant/internal/config"
)

// lockDeadline is how long a statement waits for the locks of another session.
const lockDeadline = time.Minute

// In these texts, {name} is the database and its user.
const (
	// In a grant, an underscore would match any character.
	mariaDBAdmitApp = "create user if not exists {name}@'%' identified by password '{verifier}';\n" +
		"alter user {name}@'%' identified by password '{verifier}';\n" +
		"grant all on `{pattern}`.* to {name}@'%';\n" + mariaDBLimit +
		"flush local tables mysql.global_priv, mysql.db;\n"
	mariaDBLockedOut = "select 1 from mysql.global_priv where user = '{name}' and host = '%'\n" +
		"and json_value(priv, '$.authentication_string') <> '{verifier}';"
	mariaDBFacts = "select concat('--innodb-page-size=', @@innodb_page_size), concat('--lower-case-table-names=', @@lower_case_table_names),\n" +
		"concat('--innodb-strict-mode=', @@innodb_strict_mode), concat('--innodb-data-file-path=', @@innodb_data_file_path);"
	mariaDBCharset = "select concat('alter database character set ', default_character_set_name, ' collate ', default_collation_name,\n" +
		"' comment ', quote(schema_comment), ';') " +
		"from information_schema.schemata where schema_name = '{name}';"
	// A row in a dump can be twice its size.
	largestPacket = "1073741824"
)

type mariaDBApp struct{ *job }

// mariaDBServer is the running server or the scratch one.
type mariaDBServer struct {
	*job
	socket  string
	pending string // the dump that is being loaded
}

func (m mariaDBApp) server(dir, socket string) mariaDBServer {
	return mariaDBServer{m.job, filepath.Join(m.RunDir, socket), filepath.Join(dir, m.name+".loading")}
}

func (m mariaDBApp) live() mariaDBServer { return m.server(m.dir, "socket") }

func (m mariaDBApp) ensure(ctx context.Context) error {
	s := m.live()
	if err := s.finishLoad(ctx); err != nil {
		return err
	}
	found, err := s.admin().ask(ctx, "select 1 from information_schema.schemata where schema_name = '"+m.name+"';")
	if err != nil {
		return err
	}
	if m.Made && found == "" {
		return m.lost("create database " + m.name + ";")
	}
	if err := s.admin().tell(ctx, "create database if not exists "+m.name+";"); err != nil {
		return err
	}
	return s.admit(ctx, m.Database.Password)
}

func (m mariaDBApp) prepare(ctx context.Context) error {
	s := m.server(m.scratch, "scratch")
	server, err := m.scratchServer(ctx, s.socket)
	if err != nil {
		return err
	}
	return m.withScratch(ctx, server, syscall.SIGKILL, s.admin(), func() error {
		from := mariaDBApp{m.original()}.server(m.scratch, "scratch")
		if err := from.finishLoad(ctx); err != nil {
			return err
		}
		return m.readSnapshot(ctx, from, s)
	})
}

// readSnapshot dumps one database of the scratch server, and tries that dump in a second one, which
// is the same for a restore.
func (m mariaDBApp) readSnapshot(ctx context.Context, s, trial mariaDBServer) error {
	options, err := s.admin().with("--raw", "--default-character-set=utf8mb4").ask(ctx, s.fill(mariaDBCharset))
	if err != nil {
		return err
	}
	if options == "" {
		return errNotInSnapshot
	}
	if err := (mariaDBApp{s.job}).checkMemoryTables(ctx, s); err != nil {
		return err
	}
	password, err := s.lockOut(ctx)
	if err != nil {
		return err
	}
	want, err := s.reader(password).checksums(ctx)
	if err != nil {
		return err
	}
	dump := func(out io.Writer) error { return s.reader(password).dump(ctx, out, m.copySavedRows) }
	if m.From != nil {
		dump = adopting(ctx, dump)
	}
	err = m.dump(func(out io.Writer) error { return errors.Join(writeText(out, options+"\n"), dump(out)) })
	if err != nil {
		return err
	}
	if err := trial.load(ctx, m.dumpFile()); err != nil {
		return err
	}
	if err := trial.admit(ctx, password); err != nil { // the load has changed it
		return err
	}
	return m.verify(ctx, trial.reader(password), want)
}

// scratchServer does not read my.cnf, which may name the running server's files.
func (m mariaDBApp) scratchServer(ctx context.Context, socket string) (tool, error) {
	program, data, err := m.scratchData(ctx)
	if err != nil {
		return tool{}, err
	}
	facts, err := m.live().admin().ask(ctx, mariaDBFacts)
	if err != nil {
		return tool{}, err
	}
	if strings.Contains(facts, "/") {
		return tool{}, errors.New("innodb_data_file_path leads out of the snapshot")
	}
	server := tool{line: []string{program, "--no-defaults", "--datadir=" + data, "--socket=" + socket, "--pid-file=" + data + "/scratch.pid",
		"--skip-networking", "--skip-slave-start", "--event-scheduler=OFF", "--max-allowed-packet=" + largestPacket,
		"--innodb-buffer-pool-size=32M", "--innodb-log-file-size=32M", "--innodb-log-buffer-size=4M", "--innodb-flush-log-at-trx-commit=0",
		"--skip-innodb-buffer-pool-load-at-startup", "--aria-pagecache-buffer-size=4M", "--key-buffer-size=1M"}}
	server = server.with(strings.Split(facts, "\t")...)
	// Only the binary log knows whether the transactions that were just ending count.
	log, err := m.live().admin().ask(ctx, "select @@log_bin_basename;")
	log = filepath.Base(log)
	index, _ := os.ReadFile(filepath.Join(data, log+".index")) // then it is off, or lies elsewhere
	if strings.HasPrefix(string(index), "./") && !strings.Contains("\n"+string(index), "\n/") {
		server = server.with("--log-bin="+log, "--log-bin-trust-function-creators")
	}
	return server, err
}

func (m mariaDBApp) switchOver(ctx context.Context) error {
	s := m.live()
	staged := s.pending + unfinished
	err := os.Rename(m.spool(), staged)
	if errors.Is(err, fs.ErrNotExist) { // a restore, not a load
		err = copyFile(m.dumpFile(), staged)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return errNotPrepared
	}
	if err != nil {
		return err
	}
	// The file comes first, so that the lock never makes an older one due.
	if err := publish(s.pending); err != nil {
		return err
	}
	_, err = s.lockOut(ctx)
	if err == nil {
		err = m.ensure(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w. The application cannot log in until the restore has finished", err)
	}
	return nil
}

// ownName is that of the administrator, since a server trusts its own Linux user.
func ownName() string {
	id := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

func (s mariaDBServer) admin() tool {
	seconds := fmt.Sprint(lockDeadline.Seconds())
	return tool{line: []string{"mariadb", "--no-defaults", "--skip-ssl", "--socket=" + s.socket, "--user=" + ownName(), "-BN",
		"--init-command=set lock_wait_timeout = " + seconds + ", sql_mode = ''"}}
}

func (s mariaDBServer) asOwner(client, password string) tool {
	return asMariaDBOwner(client, s.name, password, "--socket="+s.socket)
}

func asMariaDBOwner(client, name, password string, address ...string) tool {
	return tool{[]string{client, "--no-defaults", "--skip-ssl", "--user=" + name,
		"--default-character-set=utf8mb4", "--max-allowed-packet=" + largestPacket}, []string{"MYSQL_PWD=" + password}}.with(address...)
}

func (s mariaDBServer) admit(ctx context.Context, password string) error {
	return s.admin().tell(ctx, s.fillLogin(mariaDBAdmitApp, password))
}

func (s mariaDBServer) fillLogin(text, password string) string {
	return strings.ReplaceAll(s.fill(text), "{verifier}", s.recipe.Verifier(password, ""))
}

func (s mariaDBServer) fill(text string) string {
	return strings.NewReplacer("{name}", s.name, "{pattern}", strings.ReplaceAll(s.name, "_", `\_`), "{usual}", s.hasUsualLimit()).Replace(text)
}

// lockOut ends the user's sessions, and gives it a password that only the caller knows.
func (s mariaDBServer) lockOut(ctx context.Context) (password string, _ error) {
	password = rand.Text()
	if err := s.admit(ctx, password); err != nil {
		return "", err
	}
	return password, s.admin().tell(ctx, "kill connection user "+s.name+";")
}

// finishLoad loads the pending dump if it is due, and removes it in any case.
func (s mariaDBServer) finishLoad(ctx context.Context) error {
	_, err := os.Lstat(s.pending)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(err, config.SyncDir(filepath.Dir(s.pending))); err != nil {
		return err
	}
	lockedOut, err := s.admin().ask(ctx, s.fillLogin(mariaDBLockedOut, s.Database.Password))
	if err != nil {
		return err
	}
	if lockedOut == "" {
		return s.removePending()
	}
	if err := s.load(ctx, s.pending); err != nil {
		return err
	}
	// This ends the load, so that no file is due once this one has gone.
	if err := s.admit(ctx, s.Database.Password); err != nil {
		return err
	}
	return s.removePending()
}

// removePending renames the dump first, so that the trash has it under a name that nothing loads.
func (s mariaDBServer) removePending() error {
	spent := s.pending + unfinished
	if err := os.Rename(s.pending, spent); err != nil {
		return err
	}
	return errors.Join(os.Remove(spent), config.SyncDir(filepath.Dir(spent)))
}

// load replaces the database by a dump. That is the application's text, so its own user runs it,
// in a client that obeys no commands for files or the shell.
func (s mariaDBServer) load(ctx context.Context, path string) error {
	dump, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dump.Close()
	password, err := s.lockOut(ctx)
	if err != nil {
		return err
	}
	usual, err := s.admin().ask(ctx, fmt.Sprintf("drop database if exists %s; create database %[1]s;\n"+
		"select @@global.max_allowed_packet; set global max_allowed_packet = %s;", s.name, largestPacket))
	if err != nil {
		return err
	}
	err = s.asOwner("mariadb", password).with("--binary-mode", "--local-infile=0", "--comments", s.name).run(ctx, dump, nil)
	return errors.Join(err, s.admin().tell(ctx, "set global max_allowed_packet = "+usual+"; flush local tables mysql.proc, mysql.event; flush local engine logs;"))
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Sync(), target.Close())
}
