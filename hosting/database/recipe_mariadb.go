package database

// MariaDB reads my.cnf in the service's directory, and no file of /etc. What keeps it private and
// in the colony is on the command line, which overrides that file.

import (
	"context"
	"crypto/sha1"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/honeyant/honeyant/internal/fsutil"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var mariaDB = &Recipe{
	Name: "mariadb", Title: "MariaDB", User: "db-mariadb", UID: 702, Port: 3306, StopSignal: "TERM",
	Login: "app", Client: "mariadb -h %s -P %s -u app -p app",
	units: "mariadb", profiles: []string{"mariadbd", "usr.sbin.mariadbd"}, proof: []string{dataDir + "/mysql"},
	version: lazyregexp.New(`Ver (\d+\.\d+)`), engine: mariaDBEngine{},
}

const mariaDBSettings = "my.cnf"

const mariaDBDefaults = `# Edit this on the machine that runs the server, then: honeyant service handover DIR
[mariadbd]
character_set_server = utf8mb4
# These sizes fit a machine of 512 MB to 1 GB.
innodb_buffer_pool_size = 64M
innodb_log_file_size = 32M
innodb_log_buffer_size = 4M
aria_pagecache_buffer_size = 8M
key_buffer_size = 4M
` + mariaDBConnections + ` health check gets a line in the log.
log_warnings = 1
`

const (
	mariaDBConnections = "max_connections = 200 # of all applications together\n# Or each"
	// mariaDBReleased is what 0.7.0 wrote in their place.
	mariaDBReleased = "max_connections = 100\n# Or each"
)

// A database that was made by hand has accounts such as app@'10.0.0.%', which go before app@'%'.
const mariaDBAdmit = `flush privileges;
create database if not exists app;
create user if not exists app@'%%' identified by password '%[1]s';
grant all on app.* to app@'%%';
update mysql.global_priv set priv = json_set(priv, '$.plugin', 'mysql_native_password', '$.authentication_string', '%[1]s') where user = 'app';
`

type mariaDBEngine struct{}

// verifier is that of mysql_native_password, which all clients speak.
func (mariaDBEngine) verifier(password, _ string) string {
	once := sha1.Sum([]byte(password))
	return fmt.Sprintf("*%X", sha1.Sum(once[:]))
}

func (mariaDBEngine) programs(string) []string { return find("mariadbd", "mariadb-install-db") }

func (e mariaDBEngine) create(ctx context.Context, s *Server, staging string) error {
	if err := e.prepare(s); err != nil {
		return err
	}
	err := s.tool(ctx, "", s.installed[1], "--defaults-file="+s.path(mariaDBSettings), "--datadir="+staging, "--skip-test-db", "--skip-name-resolve")
	if err != nil {
		return err
	}
	return publish(s.path(dataDir))
}

func (mariaDBEngine) prepare(s *Server) error {
	_, err := os.Lstat(s.path(mariaDBSettings))
	if errors.Is(err, fs.ErrNotExist) {
		return replace(s.path(mariaDBSettings), mariaDBDefaults)
	}
	widen(s.path(mariaDBSettings), mariaDBReleased, mariaDBConnections)
	return err
}

func (e mariaDBEngine) admit(ctx context.Context, s *Server) error {
	err := s.tool(ctx, fmt.Sprintf(mariaDBAdmit, s.Verifier), s.installed[0], append(e.arguments(s), "--bootstrap")...)
	if err != nil {
		return err
	}
	return fsutil.SyncTree(s.path(dataDir)) // it does not sync all of its tables of accounts
}

// Without name resolution, a connection from 127.0.0.1 is not root@localhost, and failed logins
// block no host.
func (mariaDBEngine) arguments(s *Server) []string {
	return []string{"--defaults-file=" + s.path(mariaDBSettings), "--datadir=" + s.path(dataDir),
		"--bind-address=127.0.0.1", fmt.Sprint("--port=", s.Port), "--skip-name-resolve",
		"--socket=" + s.RunDir + "/socket", "--pid-file=" + s.RunDir + "/pid"}
}

var mariaDBObjection = lazyregexp.New(`(?i).*(unknown (variable|option|suffix|collation)|error while setting value|in config file|requires an argument|not a compiled character set|is not valid for character set).*`)

// objection asks for the help, before which the server reads all settings. It also opens some logs.
func (mariaDBEngine) objection(s *Server, scratch string, run runTool) string {
	out, err := run(s.installed[0], "--defaults-file="+s.path(mariaDBSettings), "--datadir="+scratch,
		"--aria-log-dir-path="+scratch, "--skip-log-bin", "--skip-log-error", "--help", "--verbose")
	if err == nil && !strings.Contains(out, "plugin 'InnoDB' failed") { // that ends only a real start
		return ""
	}
	for _, line := range mariaDBObjection.FindAllString(out, -1) {
		if !strings.Contains(line, "[Warning]") && !strings.HasPrefix(line, " ") && !mayBeOfPlugin(s, line) {
			return line
		}
	}
	return ""
}

// mayBeOfPlugin reports whether a line is about a setting of a plugin from INSTALL SONAME. Only a
// server with the real data knows of those.
func mayBeOfPlugin(s *Server, line string) bool {
	_, setting, _ := strings.Cut(line, "'")
	word := regexp.MustCompile(`[a-z0-9]+`).FindString(strings.ToLower(setting))
	root, err := os.OpenRoot(s.Dir)
	if err != nil {
		return true
	}
	defer root.Close()
	table, _ := read(root, dataDir+"/mysql/plugin.MAD") // then there are none
	return word != "" && strings.Contains(line, "unknown") && strings.Contains(strings.ToLower(string(table)), word)
}

// greets expects the protocol's version, after the header of the first packet.
func (mariaDBEngine) greets(c io.ReadWriter) bool { return firstByte(c, 4) == 10 }
