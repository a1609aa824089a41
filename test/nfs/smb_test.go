package nfs

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// smbclient can take locks only over SMB1, so the test's server allows that too.
const sambaConfig = `[global]
private dir = @/samba
lock directory = @/samba
state directory = @/samba
cache directory = @/samba
pid directory = @/samba
ncalrpc dir = @/samba/rpc
log file = @/smbd.log
load printers = no
server min protocol = NT1
include = @/shares.conf
`

// samba shares a directory of node 2 and returns the smbclient command that reaches it.
func (l *lab) samba(t *testing.T, dir string) string {
	need(t, "smbd", "smbclient", "smbpasswd")
	l.host.sh(t, "mkdir -p samba m2/%s; honeyant export m2/%[1]s --smb --smb-config shares.conf --dir n2", dir)
	must(t, os.WriteFile(l.dir+"/smb.conf", []byte(strings.ReplaceAll(sambaConfig, "@", l.dir)), 0o644))
	l.host.sh(t, `printf 'test\ntest\n' | smbpasswd -c smb.conf -s -a root`)
	start(t, l.dir+"/smbd.log", "smbd", "-F", "--no-process-group", "-s", l.dir+"/smb.conf")
	eventually(t, "smbd listens", listening("127.0.0.1:445"))
	return fmt.Sprintf("smbclient -s %s/smb.conf -U root%%test //127.0.0.1/%s", l.dir, dir)
}

func TestSMB(t *testing.T) {
	long(t)
	l := newLab(t)
	client := l.samba(t, "共有")
	l.host.sh(t, "head -c 3000000 /dev/urandom >data; %s -c 'mkdir 写真; put data 写真/表.bin; rename 写真/表.bin 猫.bin'; cmp data m3/共有/猫.bin", client)
	l.host.sh(t, "echo こんにちは世界 >m3/共有/猫.bin")
	const file = "m3/共有/猫.bin"
	l.host.lock(t, file, 0, true)
	l.host.fails(t, "NT_STATUS_FILE_LOCK_CONFLICT", client+" -c 'get 猫.bin got'")
	l.host.unlock(t, file)
	equal(t, "after a change elsewhere", l.host.sh(t, "%s -c 'get 猫.bin got' >/dev/null 2>&1; cat got", client), "こんにちは世界")

	holder := exec.Command("sh", "-c", "exec stdbuf -oL "+client+" -m NT1 --option='client min protocol=NT1' >"+l.dir+"/said 2>&1")
	in, err := holder.StdinPipe()
	must(t, err)
	must(t, holder.Start())
	defer holder.Wait()
	defer in.Close()
	ask := func(command, answer string) (said string) {
		fmt.Fprintln(in, command)
		eventually(t, "the answer to "+command, func() bool {
			said, _ = l.host.try("grep -o '%s' said", answer)
			return said != ""
		})
		return said
	}
	ask("posix", "capabilities")
	handle := strings.TrimPrefix(ask("open 猫.bin", "fnum [0-9]*"), "fnum ")
	fmt.Fprintf(in, "lock %s w 0 a\n", handle)
	eventually(t, "another node sees the lock", func() bool {
		defer l.host.unlock(t, file)
		return !l.host.tryLock(t, file, 0)
	})

	l.host.sh(t, "honeyant export m2/共有 --smb --read-only --smb-config shares.conf --dir n2")
	l.host.fails(t, "NT_STATUS_ACCESS_DENIED", client+" -c 'put data new'")
}
