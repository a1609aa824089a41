package systemd_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// installLimit bounds a script that may install packages; it measures nothing.
const installLimit = 20 * time.Minute

// repository returns a directory with Debian's packages of these names, and with those that they
// need and this machine lacks.
func repository(t *testing.T, names ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	check(t, os.Mkdir(filepath.Join(dir, "partial"), 0o755))
	run(t, "apt-get", append([]string{"install", "-qq", "--reinstall", "--download-only", "--no-install-recommends",
		"-o", "Dir::Cache::archives=" + dir, "-o", "Debug::NoLocking=true", "-o", "APT::Sandbox::User=root"}, names...)...)
	run(t, "sh", "-ec", `cd "$0"; dpkg-scanpackages . >Packages`, dir)
	return dir
}

// typed runs commands in root's shell, without this process's environment.
func (c *container) typed(script string) (string, error) {
	return c.tryFor(installLimit, "env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive", "bash", "-ec", script)
}

// mustType is the same for commands that must succeed.
func (c *container) mustType(script string) string {
	c.t.Helper()
	out, err := c.typed(script)
	if err != nil {
		c.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return out
}

// useRepository makes that directory the only source of the machine's apt. As on a new machine, apt
// has no lists yet, and packages start their services.
func (c *container) useRepository(dir string) {
	c.t.Helper()
	run(c.t, "cp", "-r", dir, c.root+"/packages")
	c.write("/etc/apt/sources.list", "deb [trusted=yes] file:/packages ./\n")
	c.write("/etc/apt/apt.conf.d/99test", `APT::Install-Recommends "false";`+"\n")
	c.do("sh", "-ec", `chmod -R a+rX /packages
		rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/* /usr/sbin/policy-rc.d /etc/apt/apt.conf.d/*needrestart`)
}
