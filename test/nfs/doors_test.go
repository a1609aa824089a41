package nfs

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

const caddyfile = `{
	default_bind 127.0.0.1
	sftp @/m3 {
		listen 127.0.0.1:2022
		users @/users
	}
}
http://127.0.0.1:8080 {
	s3 @/m3 {
		users @/users
		pass_unsigned
	}
	dav @/m3 {
		users @/users
	}
}
`

const (
	bucket = "http://127.0.0.1:8080/all/"
	dav    = "curl -fsS --noproxy '*' -u anna:secret "
	s3     = `curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -K s3key -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' `
	sftp   = " | sftp -F none -i id -o UserKnownHostsFile=known -o StrictHostKeyChecking=accept-new -P 2022 -b - anna@127.0.0.1:all"
)

// gateway serves the mount of node 3.
func (l *lab) gateway(t *testing.T) {
	need(t, "curl", "sftp", "ssh-keygen")
	for _, name := range []string{"HONEYANT_GATEWAY_DIR", "XDG_DATA_HOME", "XDG_CONFIG_HOME"} {
		t.Setenv(name, l.dir+"/gateway")
	}
	must(t, os.WriteFile(l.dir+"/Caddyfile", []byte(strings.ReplaceAll(caddyfile, "@", l.dir)), 0o644))
	l.host.sh(t, `mkdir gateway; ssh-keygen -q -t ed25519 -N '' -f id; honeyant-gateway key anna --ssh id.pub --users users
		echo secret | honeyant-gateway password anna --users users; key=$(honeyant-gateway key anna --users users); eval "$key"
		echo "user = \"$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY\"" >s3key`)
	start(t, l.dir+"/gateway.log", "honeyant-gateway", "run", "--config", l.dir+"/Caddyfile")
	eventually(t, "the gateway listens", func() bool { return listening("127.0.0.1:8080")() && listening("127.0.0.1:2022")() })
}

// door is one way to the directory "all". Its scripts copy the local file "data" to $f, copy $f to
// the local file "got", and rename $f to $to.
type door struct {
	name                string
	on                  *machine
	write, read, rename string
}

// TestOneFileThroughAllDoors has NFS on node 1, Samba and the mount on node 2, and the gateway on
// node 3. Each door in turn overwrites the file and renames it, and all must see both.
func TestOneFileThroughAllDoors(t *testing.T) {
	long(t)
	l := newLab(t).boot()
	smb := l.samba(t, "all")
	l.gateway(t)
	l.mount(t, "/all", "all", "vers=4.2,nosharecache,lookupcache=none")
	doors := []door{
		{"mount", l.host, "cp data m2/all/$f", "cp m2/all/$f got", "mv m2/all/$f m2/all/$to"},
		{"nfs", l.guest, "cp data all/$f", "cp all/$f got", "mv all/$f all/$to"},
		{"smb", l.host, smb + ` -c "put data $f"`, smb + ` -c "get $f got"`, smb + ` -c "rename $f $to"`},
		{"sftp", l.host, "echo put data $f" + sftp, "echo get $f got" + sftp, "echo rename $f $to" + sftp},
		{"dav", l.host, dav + "-T data " + bucket + "$f", dav + "-o got " + bucket + "$f", dav + "-X MOVE -H Destination:/all/$to " + bucket + "$f"},
		{"s3", l.host, s3 + "-T data " + bucket + "$f", s3 + "-o got " + bucket + "$f",
			s3 + `-X PUT -H "x-amz-copy-source: /all/$f" ` + bucket + "$to; " + s3 + "-X DELETE " + bucket + "$f"},
	}
	page := doors[4] // the browser's page reads and renames as WebDAV does
	page.name, page.write = "page", dav+`-H 'X-Drive: 1' --data-binary @data "`+bucket+`$f?drive=upload&size=1500000&offset=0&time=1000&replace=yes"`
	doors = append(doors, page)
	name, want := "first", ""
	readAll := func(after string) {
		for _, d := range doors {
			equal(t, d.name+" after "+after, d.on.sh(t, "f=%s; rm -f got; %s >said 2>&1 || cat said; md5sum <got", name, d.read), want)
		}
	}
	for i, writer := range doors {
		want = writer.on.sh(t, "head -c 1500000 /dev/urandom | tee data | md5sum")
		writer.on.sh(t, "f=%s; %s", name, writer.write)
		readAll("a write by " + writer.name)

		renamer, old := doors[(i+1)%len(doors)], name
		name = fmt.Sprint("file", i)
		renamer.on.sh(t, "f=%s to=%s; %s", old, name, renamer.rename)
		readAll("a rename by " + renamer.name)
		for _, d := range doors {
			if _, err := d.on.try("f=%s; %s", old, d.read); err == nil {
				t.Errorf("%s finds the old name after a rename by %s", d.name, renamer.name)
			}
		}
	}

	// A lock follows the file through the renames of doors that have no locks.
	l.guest.lock(t, "all/"+name, 0, true)
	l.host.sh(t, "f=%s to=between; %s; f=between to=last; %s", name, doors[3].rename, doors[4].rename)
	l.host.lock(t, "m3/all/last", 0, false)
	l.host.fails(t, "NT_STATUS_FILE_LOCK_CONFLICT", smb+" -c 'get last got'")
	l.guest.unlock(t, "all/"+name)
	l.host.lock(t, "m3/all/last", 0, true)
	l.guest.lock(t, "all/last", 0, false)
	l.guest.unlock(t, "all/last")
	l.host.unlock(t, "m3/all/last")
	l.host.fails(t, "error: 409", "flock m2/all/last "+s3+"-H 'If-Match: *' -T data "+bucket+"last")
	name = "last"
	readAll("the locks")
}
