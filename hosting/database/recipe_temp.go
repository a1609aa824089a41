// This file gives each MariaDB service its own local directory for temporary tables, since a
// starting server deletes all that it finds. A directory that another user can change is never
// used.

package database

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// Environment returns the variables for the server. A tmpdir in my.cnf goes before them.
func (s *Server) Environment() []string {
	env := os.Environ()
	if s.Recipe != mariaDB || os.Getenv("TMPDIR") != "" {
		return env
	}
	if dir := s.makeTemp("/var/tmp"); dir != "" { // else the shared /tmp is better than no server
		env = append(env, OwnTemp(dir))
	}
	return env
}

// makeTemp names the directory as systemd names its own. systemd-tmpfiles then spares it while it
// is idle, and removes it at the next boot. The result is "" if it cannot be used.
func (s *Server) makeTemp(parent string) string {
	boot := strings.ReplaceAll(proc.BootID(), "-", "")
	dir := fmt.Sprintf("%s/systemd-private-%s-honeyant-%s-%.8x", parent, boot, s.Name, sha256.Sum256([]byte(s.Dir)))
	_ = os.Mkdir(dir, 0o700) // an earlier start may have made it
	info, err := os.Lstat(dir)
	if err != nil || info.Mode() != os.ModeDir|0o700 || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return ""
	}
	return dir
}
