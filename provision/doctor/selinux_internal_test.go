package doctor

import "testing"

func TestDoctorNamesTheSwitchesOfSELinux(t *testing.T) {
	for _, c := range []struct{ enforce, program, name, state, want string }{
		{"1", "nginx", "httpd_use_fusefs", "0 0", "keeps web servers"},
		{"1", "httpd", "httpd_use_fusefs", "0 1", "keeps web servers"},
		{"1", "smbd", "samba_share_fusefs", "0 0", "keeps Samba"},
		{"1", "nginx", "httpd_use_fusefs", "1 1", ""},
		{"0", "nginx", "httpd_use_fusefs", "0 0", ""},
		{"1", "smbd", "httpd_use_fusefs", "0 0", ""},
	} {
		files := map[string]string{"sys/fs/selinux/enforce": c.enforce, "usr/sbin/" + c.program: "", "sys/fs/selinux/booleans/" + c.name: c.state}
		notes(t, hostWith(t, files), "selinux", c.want)
	}
}
