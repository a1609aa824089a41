package database

// PostgreSQL keeps its settings among its data. A database that was made by hand has both directly
// in the service's directory; a new one has them in data, so that it can appear by one rename.

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const postgresVersionFile = "PG_VERSION"

// INT stops it without waiting for its clients.
var postgreSQL = &Recipe{
	Name: "postgres", Title: "PostgreSQL", User: "db-postgres", UID: 701, Port: 5432, StopSignal: "INT",
	Login: "app", Client: "psql -h %s -p %s -U app",
	units: "postgresql postgresql@.service", versioned: "postgresql-", proof: []string{dataDir + "/" + postgresVersionFile, postgresVersionFile},
	version: lazyregexp.New(`\(PostgreSQL\) (\d+)`), engine: postgresEngine{},
}

const (
	// postgresSizes fit a machine of 512 MB to 1 GB.
	postgresSizes       = "\nshared_buffers = 64MB" + postgresConnections
	postgresConnections = "\nmax_connections = 100 # of all applications together\nmax_wal_size = 256MB\n"
	// postgresReleased is what 0.7.0 wrote in their place.
	postgresReleased = "\nmax_connections = 50\nmax_wal_size = 256MB\n"
	postgresDatabase = "create database app owner app\n"
	postgresLogin    = "host app app all scram-sha-256\n"
)

type postgresEngine struct{}

// verifier is that of SCRAM-SHA-256 (RFC 5802), in PostgreSQL's notation.
func (postgresEngine) verifier(password, salt string) string {
	const rounds = 4096
	seed := sha256.Sum256([]byte(salt))
	salted, err := pbkdf2.Key(sha256.New, password, seed[:16], rounds, sha256.Size)
	if err != nil {
		panic(err) // only for other sizes
	}
	key := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored, text := sha256.Sum256(key("Client Key")), base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", rounds, text(seed[:16]), text(stored[:]), text(key("Server Key")))
}

// postgresHomes are where Debian, Red Hat and Alpine put each version.
var postgresHomes = []string{"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/usr/libexec/postgresql[0-9]*"}

var number = lazyregexp.New(`\d+`)

func (postgresEngine) programs(version string) []string {
	var dirs []string
	for _, pattern := range postgresHomes {
		found, _ := filepath.Glob(pattern) // the patterns are well-formed
		dirs = append(dirs, found...)
	}
	rank := func(dir string) int {
		if number.FindString(dir) == version {
			return 1 << 30
		}
		major, _ := strconv.Atoi(number.FindString(dir))
		return major
	}
	slices.SortFunc(dirs, func(a, b string) int { return cmp.Compare(rank(b), rank(a)) })
	for _, dir := range append(dirs, "") {
		if found := find(filepath.Join(dir, "postgres"), filepath.Join(dir, "initdb")); found != nil {
			return found
		}
	}
	return nil
}

// The locale C.UTF-8 sorts alike on all machines, which indexes depend on.
var initdbArguments = []string{"--no-sync", "--locale=C.UTF-8", "--auth-local=peer", "--auth-host=reject"}

func (e postgresEngine) create(ctx context.Context, s *Server, staging string) error {
	err := s.tool(ctx, "", s.installed[1], append([]string{"-D", staging}, initdbArguments...)...)
	if err != nil {
		return err
	}
	settings := filepath.Join(staging, "postgresql.conf")
	text, err := os.ReadFile(settings)
	if err != nil {
		return err
	}
	if err := os.WriteFile(settings, append(text, postgresSizes...), 0o600); err != nil {
		return err
	}
	if err := e.single(ctx, s, staging, "create role app login\n"+postgresDatabase); err != nil {
		return err
	}
	return publish(s.path(dataDir))
}

func (postgresEngine) single(ctx context.Context, s *Server, data, statements string) error {
	return s.tool(ctx, statements, s.installed[0], "--single", "-D", data, "-c", "exit_on_error=on", "postgres")
}

func (postgresEngine) data(s *Server) string { return filepath.Dir(s.path(s.contents.proof)) }

// prepare removes the lock file of a failed machine. Its process number means nothing here.
func (e postgresEngine) prepare(s *Server) error {
	widen(filepath.Join(e.data(s), "postgresql.conf"), postgresReleased, postgresConnections)
	s.synced = e.syncAfterCrash(s)
	err := os.Remove(filepath.Join(e.data(s), "postmaster.pid"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// admit puts its rule first, since the first that matches decides.
func (e postgresEngine) admit(ctx context.Context, s *Server) error {
	path := filepath.Join(e.data(s), "pg_hba.conf")
	rules, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if !strings.Contains("\n"+string(rules), "\n"+postgresLogin) {
		if err := replace(path, postgresLogin+string(rules)); err != nil {
			return err
		}
	}
	const create = "do $$ begin if to_regrole('app') is null then create role app login; end if; end $$\n"
	const mayExist = "set exit_on_error = off\n" // it has no "if not exists", and cannot be in a block
	return e.single(ctx, s, e.data(s), create+"alter role app password '"+s.Verifier+"'\n"+mayExist+postgresDatabase)
}

func (e postgresEngine) arguments(s *Server) []string {
	all := []string{"-D", e.data(s), "-h", "127.0.0.1", "-p", strconv.Itoa(s.Port), "-k", s.RunDir}
	if s.synced {
		all = append(all, syncedArguments...)
	}
	return all
}

// objection asks the running server about the rules for logins: no other program reads them.
func (e postgresEngine) objection(s *Server, _ string, run runTool) string {
	out, err := run(s.installed[0], "-C", "port", "-D", e.data(s))
	if err != nil && strings.Contains(out, "contains errors") {
		return out
	}
	const faults = "select 'pg_hba.conf, line ' || line_number || ': ' || error from pg_hba_file_rules where error is not null"
	out, _ = run(filepath.Join(filepath.Dir(s.installed[0]), "psql"), "-XwAt", "-h", s.RunDir, "-p", strconv.Itoa(s.Port), "-c", faults, "postgres")
	if strings.HasPrefix(out, "pg_hba.conf, line ") && !strings.Contains(out, "cannot match") { // that is only a warning
		return out
	}
	return ""
}

// greets begins a login. During its recovery, the server answers that with an error.
func (postgresEngine) greets(c io.ReadWriter) bool {
	const start = "\x00\x03\x00\x00user\x00app\x00\x00"
	_, err := c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(4+len(start))), start...))
	return err == nil && firstByte(c, 0) == 'R'
}
