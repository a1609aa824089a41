package doctor

// SELinux keeps confined services from all FUSE mounts until a switch of its policy is on, and the
// service then reports only "Permission denied". A switch is named only while SELinux enforces, the
// switch is off, and a service that needs it is installed.

import "strings"

var fuseSwitches = []struct {
	name, service string
	programs      []string
}{
	{"httpd_use_fusefs", "web servers and PHP", []string{"usr/sbin/nginx", "usr/sbin/httpd", "usr/sbin/apache2", "usr/sbin/php-fpm"}},
	{"samba_share_fusefs", "Samba", []string{"usr/sbin/smbd"}},
}

func (h *host) selinuxEnforces() bool {
	return strings.TrimSpace(h.read("sys/fs/selinux/enforce")) == "1"
}

func (h *host) checkSELinux() (all []Finding) {
	if !h.selinuxEnforces() {
		return nil
	}
	for _, s := range fuseSwitches {
		off := strings.HasPrefix(h.read("sys/fs/selinux/booleans/"+s.name), "0") // the pending value follows
		if off && h.has(s.programs...) {
			all = append(all, Finding{Subject: "selinux", Level: Note, Text: "SELinux keeps " + s.service + " from the colony's mount",
				Mend: "setsebool -P " + s.name + " on"})
		}
	}
	return all
}
