package proc

import (
	"slices"
	"strings"
)

// elsewhere has the types of file systems that keep nothing on this machine, besides FUSE.
var elsewhere = strings.Fields(`nfs nfs4 cifs smb3 ceph 9p virtiofs autofs proc sysfs devtmpfs devpts cgroup cgroup2 mqueue nsfs
	debugfs tracefs securityfs selinuxfs configfs pstore bpf efivarfs fusectl binfmt_misc hugetlbfs rpc_pipefs nfsd fuse`)

// IsLocal reports whether a mount keeps its files on this machine.
func (m Mount) IsLocal() bool {
	return !strings.HasPrefix(m.Type, "fuse.") && !slices.Contains(elsewhere, m.Type)
}
