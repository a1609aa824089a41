package applications_test

// PHP is the same on both sides: one FPM on each machine.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const fpmAddress = "127.0.0.1:9000"

// curl is missing on purpose: without it, WordPress calls itself with no name in the handshake.
const phpExtensions = "ctype fileinfo iconv intl mbstring posix tokenizer xml dom simplexml xmlreader xmlwriter " +
	"mysqlnd mysqli pdo pdo_sqlite"

const fpmConfig = `[global]
error_log = %s
[www]
user = ` + webUser + `
listen = ` + fpmAddress + `
pm = static
pm.max_children = 4
catch_workers_output = yes
`

// allowUploads is the manual's way to raise PHP's limits, for a layout.
const allowUploads = `
printf 'upload_max_filesize = 64M\npost_max_size = 64M\n' >.user.ini
`

// temporaryDir is the machine's own, for sessions, uploads and caches.
func temporaryDir(m *localcluster.Machine) string { return m.Dir + "-tmp" }

// phpFlags take the place of the host's php.ini.
func phpFlags(m *localcluster.Machine) []string {
	flags := []string{"-n", "-d", "display_errors=0", "-d", "log_errors=1", "-d", "sendmail_path=/bin/true"}
	flags = append(flags, "-d", "sys_temp_dir="+temporaryDir(m), "-d", "session.save_path="+temporaryDir(m))
	for name := range strings.FieldsSeq(phpExtensions) {
		flags = append(flags, "-d", "extension="+name)
	}
	return flags
}

// phpCommand begins a line of a script.
func (s *side) phpCommand() string { return "php " + strings.Join(phpFlags(s.machines[0]), " ") }

// withOwnMount begins a command line. Applications store absolute paths, and the machines of a test
// have their mounts at different ones. So for that command, each leads to m's own mount.
func (w *world) withOwnMount(m *localcluster.Machine) []string {
	var script strings.Builder
	for _, other := range w.members {
		fmt.Fprintf(&script, "mount --no-mtab --bind %s %s; ", m.Mount, other.Mount)
	}
	return []string{"unshare", "--mount", "sh", "-ec", script.String() + `exec "$@"`, "sh"}
}

func (w *world) startFPM(m *localcluster.Machine) {
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*") // the pattern is valid
	if len(programs) == 0 {
		w.t.Fatal("php-fpm is not installed")
	}
	config := m.Dir + "-fpm.conf"
	w.Must(os.WriteFile(config, fmt.Appendf(nil, fpmConfig, m.Log+".fpm"), 0o644))
	w.Must(localcluster.Run("install", "-d", "-o", webUser, temporaryDir(m)))

	line := append(w.withOwnMount(m), programs[0], "-F", "-y", config)
	line = append(line, phpFlags(m)...)
	// By default a changed script would run in its old form for two seconds.
	line = append(line, "-d", "zend_extension=opcache", "-d", "opcache.revalidate_freq=0")
	w.start(m, "fpm", line...)
	w.awaitPort(m, "tcp", fpmAddress)
}

// servePHP is an application's serve, if it needs nothing but PHP.
func servePHP(w *world, apache, colony *side) {
	w.startApache(apache, apacheForPHP)
	w.addSite(colony, "--php", colony.root, "--user", webUser)
}
