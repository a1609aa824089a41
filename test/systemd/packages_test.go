package systemd_test

import (
	"os"
	"path/filepath"
	"testing"
)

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
