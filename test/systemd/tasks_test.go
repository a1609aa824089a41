package systemd_test

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/cloud/cloudtest"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// taskChecks has a check for each row of the index's table, by its first column. A check runs all
// code of the second column, and looks at the effect.
var taskChecks = map[string]func(*tasks){
	"see the colony in a browser":                                       (*tasks).dashboard,
	"get alerts on your phone":                                          (*tasks).alerts,
	"keep three copies of a directory":                                  (*tasks).threeCopies,
	"store everything on one large machine":                             (*tasks).pinned,
	"keep a copy or cold files in an S3 bucket":                         (*tasks).bucket,
	"keep a copy far away, on a fourth machine, without slowing writes": (*tasks).far,
	"see where a file's copies are and who uses it":                     (*tasks).why,
	"recover a deleted file":                                            (*tasks).trash,
	"limit a directory":                                                 (*tasks).quota,
	"let one machine at a time write to a directory":                    (*tasks).owner,
	"give Docker a volume that all machines have":                       (*tasks).docker,
	"keep older versions":                                               (*tasks).snapshots,
	"copy a tree from or to another machine":                            (*tasks).copy,
	"show an existing bucket as a directory":                            (*tasks).link,
	"encrypt the disks of new machines":                                 (*tasks).encrypt,
	"upgrade the machines one by one":                                   (*tasks).upgrade,
	"remove a machine":                                                  (*tasks).down,
	"compare machines by speed and price":                               (*tasks).bench,
	"rent a machine that joins by itself":                               (*tasks).rent,
	"open the files on a laptop or phone":                               (*tasks).drive,
	"send somebody a file or folder":                                    (*tasks).share,
	"add a person to the drive":                                         (*tasks).invite,
	"see what fills the disks":                                          (*tasks).du,
	"serve NFS or SMB":                                                  (*tasks).export,
	"serve S3":                                                          (*tasks).s3,

	"let a machine take part":                                  (*tasks).allow,
	"put static files live":                                    (*tasks).deployFiles,
	"put a program live":                                       (*tasks).deployProgram,
	"put its next version live":                                (*tasks).deployAgain,
	"deploy it without a wait, on three machines":              (*tasks).deployCopies,
	"go back to the version before":                            (*tasks).rollback,
	"give it a secret":                                         (*tasks).secret,
	"read its log":                                             (*tasks).logs,
	"run its command each night":                               (*tasks).job,
	"serve a directory of the colony":                          (*tasks).colonySite,
	"keep an installed program running when its machine fails": (*tasks).service,
}

// save writes a file that is too large to be kept with the metadata.
func (u *tasks) save(path string) {
	u.t.Helper()
	u.sh(fmt.Sprintf("mkdir -p %s; head -c 300000 /dev/urandom >%s; sync %[2]s", filepath.Dir(path), path))
}

// stores returns where the first chunk of a file has sound copies.
func (u *tasks) stores(path string) (names []string) {
	u.t.Helper()
	var r api.WhyReport
	check(u.t, json.Unmarshal([]byte(u.sh("honeyant why --json "+path)), &r))
	for _, chunk := range r.Chunks[:min(1, len(r.Chunks))] {
		for _, replica := range chunk.Replicas {
			if replica.State == "ok" {
				names = append(names, replica.Store)
			}
		}
	}
	return names
}

func (u *tasks) dashboard() {
	u.sh("systemd-run --unit=dashboard -p StandardOutput=file:/run/dashboard " + u.next())
	defer u.sh("systemctl stop dashboard")
	u.c.until(time.Minute, "its address", func() bool { out, _ := u.c.try("cat", "/run/dashboard"); return strings.Contains(out, "Ctrl-C") })
	page := u.sh("curl -fsSL -c /run/cookies -o /dev/null -w '%{url_effective}' '" + u.find(u.sh("cat /run/dashboard"), `Open (\S+)`) + "'")
	u.find(u.sh("curl -fsS -b /run/cookies "+page+"status"), `"box3"`)
}

func (u *tasks) alerts() {
	u.find(u.left[0], "ntfy=new")
	u.sh(strings.Replace(u.next(), "ntfy=new", "ntfy="+u.outside+"/topic", 1))
	u.find(u.sh("honeyant alerts test"), "ntfy: delivered")
	select {
	case <-u.phone:
	default:
		u.t.Error("no message has come")
	}
}

func (u *tasks) threeCopies() {
	u.save("/srv/colony/photos/bee.jpg")
	u.run()
	u.c.until(2*time.Minute, "the third copy", func() bool { return len(u.stores("/srv/colony/photos/bee.jpg")) == 3 })
}

func (u *tasks) pinned() {
	u.run()
	defer u.sh("honeyant policy set /srv/colony placement=spread") // the other rows are for several machines
	u.save("/srv/colony/pinned")
	u.c.until(2*time.Minute, "the only copy to be on s1", func() bool { return slices.Equal(u.stores("/srv/colony/pinned"), []string{"s1"}) })
}

func (u *tasks) useAccount(key, secret string) {
	u.env = []string{"AWS_ENDPOINT_URL=" + u.outside, "AWS_REGION=eu-central-1", "AWS_ACCESS_KEY_ID=" + key, "AWS_SECRET_ACCESS_KEY=" + secret}
}

func (u *tasks) bucket() {
	u.useAccount(buckettest.Credentials.AccessKey, buckettest.Credentials.SecretKey)
	u.run()
	u.run()
	u.save("/srv/colony/archived")
	u.c.until(2*time.Minute, "the copy in the bucket", func() bool {
		return len(u.stores("/srv/colony/archived")) == 2 && slices.ContainsFunc(u.archive.Keys(""), func(key string) bool { data, _ := u.archive.Get(key); return len(data) >= 300000 })
	})
}

func (u *tasks) far() {
	u.save("/srv/colony/far")
	u.sh(strings.ReplaceAll(u.next(), "n4", "n3")) // there are only three so far
	u.find(u.run(), "ends automatic fail-over")
	defer u.sh("honeyant policy set /srv/colony far=off") // that machine leaves in a later row
	u.c.until(3*time.Minute, "a far copy that can be restored", func() bool {
		far := u.c.status().Far
		return len(far) == 1 && far[0].LagSeconds != nil && slices.Contains(u.stores("/srv/colony/far"), "s3")
	})
}

func (u *tasks) why() {
	u.save("/srv/colony/film.mkv")
	u.find(u.run(), `s\d+ +n\d+ \(\S+\) +ok`)
}

func (u *tasks) trash() {
	u.sh("mkdir -p /srv/colony/photos; echo bees >/srv/colony/photos/list; sync /srv/colony/photos/list; rm -r /srv/colony/photos")
	u.run()
	u.find(u.machines[1].do("cat", "/srv/colony/photos/list"), "bees")
}

func (u *tasks) quota() {
	u.sh("mkdir /srv/colony/projects")
	u.run()
	u.find(u.sh("truncate -s 1G /srv/colony/projects/a; ! truncate -s 21G /srv/colony/projects/a"), "quota exceeded")
	u.sh("truncate -s 0 /srv/colony/projects/a")
}

func (u *tasks) owner() {
	u.run()
	u.run()
	u.sh("echo row >/srv/colony/db/table")
	u.find(u.machines[1].do("sh", "-c", "cat /srv/colony/db/table && ! touch /srv/colony/db/other"), "Read-only")
	u.sh("honeyant owner release /srv/colony/db")
}

const appCommand = "/usr/local/bin/app --data /srv/colony/app"

// failOver has SQLite in the place of appCommand. TestDatabases pulls plugs.
func (u *tasks) failOver() {
	u.run()
	const database = "/srv/colony/app/starts.db"
	line := strings.Replace(u.next(), appCommand, "sh /run/app", 1)
	for _, c := range u.machines[:2] {
		c.write("/run/app", "sqlite3 -cmd '.timeout 60000' "+database+` "create table if not exists starts (machine); insert into starts values ('$(uname -n)')" && exec sleep infinity`)
	}
	started := func(want string) {
		u.c.until(2*time.Minute, "the starts "+want, func() bool {
			out, _ := u.machines[1].try("sqlite3", "-readonly", database, "select group_concat(machine) from starts")
			return out == want+"\n"
		})
	}
	u.sh("systemd-run --unit=app " + line)
	started("box1")
	u.machines[1].sh("systemd-run --unit=app " + line)
	defer u.machines[1].sh("systemctl stop app")
	u.awaitStandby("/app", "box2")
	u.sh("systemctl kill -s KILL app")
	started("box1,box2")
}

func (u *tasks) docker() {
	u.c.offerDocker(repository(u.t, "docker.io"))
	u.c.mustType("apt-get update; apt-get install -y docker.io")
	defer u.sh("systemctl disable --now docker.socket docker containerd")
	u.run()
	u.sh("echo row >$(docker volume inspect -f '{{.Mountpoint}}' data)/table")
	u.find(u.machines[1].do("cat", "/srv/colony/volumes/data/table"), "row")
}

func (u *tasks) snapshots() {
	u.sh("mkdir -p /srv/colony/photos; echo old >/srv/colony/photos/diary; sync /srv/colony/photos/diary")
	u.run()
	u.c.until(2*time.Minute, "the first snapshot", func() bool {
		_, err := u.c.try("sh", "-c", "cat /srv/colony/.snapshots/daily-*/photos/diary")
		return err == nil
	})
	u.sh("echo new >/srv/colony/photos/diary")
	// "Later" is a time zone in which midnight has just passed: RFC 8536, with one type of time.
	zone := append([]byte("TZif"), make([]byte, 32)...)
	for _, n := range []uint32{1, 1, uint32(-(time.Now().Unix() % 86400))} {
		zone = binary.BigEndian.AppendUint32(zone, n)
	}
	u.c.write("/run/zone", string(append(zone, 0, 0, 0)))
	u.env = []string{"TZ=/run/zone"}
	u.run()
	u.find(u.sh("cat /srv/colony/photos@*/diary"), "old")
}

func (u *tasks) copy() {
	key, err := os.ReadFile(filepath.Join(filepath.Dir(u.config), "key"))
	check(u.t, err)
	u.c.write("/root/key", string(key))
	u.c.write("/root/.ssh/config", "Host old\n  HostName "+u.hosts[3]+"\n  IdentityFile /root/key\n  StrictHostKeyChecking no\n")
	u.sh("chmod 600 /root/key")
	u.machines[3].do("rm", "-rf", "/var/www")
	u.machines[3].write("/var/www/index.html", "honey")
	u.run()
	u.find(u.machines[1].do("cat", "/srv/colony/www/index.html"), "honey")
}

func (u *tasks) link() {
	u.useAccount(buckettest.Credentials.AccessKey, buckettest.Credentials.SecretKey)
	u.photos.Put("2020/hive.jpg", []byte("a hive"))
	u.run()
	u.find(u.machines[1].do("cat", "/srv/colony/old-photos/2020/hive.jpg"), "a hive")
}

func (u *tasks) encrypt() {
	u.t.Chdir(u.t.TempDir())
	u.gets("Wrote key", u.program, strings.Fields(u.next())[1:]...)
	u.must(u.program, append(strings.Fields(u.next())[1:], "--capacity", "1GiB")...)
	u.find(u.machines[3].do("honeyant", "key", "check", "/run/honeyant.key"), "unlocks this machine")
}

// upgrade also has a gateway serve on the machine that leaves next.
func (u *tasks) upgrade() {
	dir, c := u.t.TempDir(), u.machines[2]
	for _, name := range []string{"honeyant", "honeyant-gateway"} {
		raw, err := os.ReadFile(filepath.Join(filepath.Dir(u.program), name))
		check(u.t, err)
		check(u.t, os.WriteFile(filepath.Join(dir, name), append(raw, "later"...), 0o755))
	}
	c.write("/opt/site/index.html", "up")
	c.do("honeyant", "gateway", "add", "--site", ":80", "--root", "/opt/site")
	members := u.hosts[1:len(u.c.status().Nodes)]
	u.must(filepath.Join(dir, "honeyant"), strings.Fields(strings.Replace(u.next(), "...", strings.Join(members, " "), 1))[1:]...)
	for _, unit := range []string{nodeUnit, gatewayUnit} {
		u.find(c.do("tail", "-c", "5", "/proc/"+c.property(unit, "MainPID")+"/exe"), "later")
	}
	if got, restarts := c.get(), c.property(gatewayUnit, "NRestarts"); got != "up" || restarts != "0" {
		u.t.Errorf("after %s restarts the gateway answers %q", restarts, got)
	}
}

func (u *tasks) down() {
	u.save("/srv/colony/kept")
	u.must(u.program, append(strings.Fields(u.next())[1:], "--yes")...)
	u.machines[2].isBare()
	u.machines[2].do("sh", "-c", "! pidof honeyant-gateway && ! test -e /etc/honeyant")
	u.machines[1].do("cp", "/srv/colony/kept", "/dev/null")
}

func (u *tasks) bench() {
	u.run("--no-metadata") // it would ask the cloud's address
	u.find(u.sh("honeyant bench history"), "box1")
	u.find(u.run(), "box1")
}

func (u *tasks) rent() {
	u.useAccount("AKIDEXAMPLE", "secret")
	rented, script := u.machines[4], make(chan error, 1)
	u.provider.Made = func(i cloudtest.Instance) {
		go func() {
			_, err := rented.try("env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-c", i.Script)
			script <- err
		}()
	}
	u.find(u.run("--yes"), `ant-1 is up .*; it is n\d+ of the colony`)
	check(u.t, <-script)
	u.find(rented.do("honeyant", "node", "ls"), "box1")
}

// localCA stands for ACME.
const localCA = "--internal"

const (
	colonysDrive = "files.example.org"
	// These two belong to one machine, and all other sites to the colony.
	machinesSite = "example.org"
	machinesS3   = "store.example.org"
)

// https waits until curl prints want for a site of the gateway, whose certificate it verifies.
func (u *tasks) https(want, site, path string, args ...string) {
	u.t.Helper()
	root := "colony/pki/root.crt"
	if site == machinesSite || site == machinesS3 {
		root = "caddy/pki/authorities/local/root.crt"
	}
	u.gets(want, "curl", append([]string{"-fsS", "--noproxy", "*", "--resolve", site + ":443:" + u.hosts[0], "https://" + site + path,
		"--cacert", u.c.root + "/var/lib/honeyant-gateway/" + root}, args...)...)
}

func (u *tasks) site() {
	u.c.write("/srv/colony/www/index.html", "honey")
	u.run(localCA)
	u.lasts(func() { u.https("honey", machinesSite, "/") })
}

// stamp returns a text that no earlier upload had.
func stamp() string { return fmt.Sprint("at ", time.Now().UnixNano()) }

func (u *tasks) drive() {
	password := u.find(u.run(localCA), `password of anna is +(\S+)`)
	u.lasts(func() {
		text := stamp()
		u.https("", colonysDrive, "/by-dav", "-u", "anna:"+password, "-X", "PUT", "--data-binary", text)
		u.find(u.machines[1].do("cat", "/srv/colony/files/by-dav"), text)
	})
}

func (u *tasks) share() {
	u.sh("echo figures >/srv/colony/files/report.pdf")
	link := u.find(u.run(), `https://[^/]+(/\S+)`)
	u.lasts(func() { u.https("figures", colonysDrive, link) })
}

func (u *tasks) invite() {
	u.run()
	u.https("", colonysDrive, u.find(u.run(), `https://[^/]+(/\S+)`), "-d", "password=chosen-by-otto")
	u.lasts(func() { u.https("by-dav", colonysDrive, "/", "-u", "otto:chosen-by-otto") })
}

func (u *tasks) du() {
	u.save("/srv/colony/films/bees.mkv")
	u.c.until(2*time.Minute, "the folder's size", func() bool {
		out, _ := u.c.try("sh", "-c", u.left[0])
		return strings.Contains(out, "films")
	})
	u.find(u.run(), `293 KiB.*films|films.*293 KiB`)
}

// uploader returns what stores a new text at photos/by-s3, with the key that a command has printed.
func (u *tasks) uploader(site, printed string) func() string {
	key := u.find(printed, `AWS_ACCESS_KEY_ID=(\S+)`) + ":" + u.find(printed, `AWS_SECRET_ACCESS_KEY=(\S+)`)
	u.sh("mkdir -p /srv/colony/files/photos")
	return func() string {
		text := stamp()
		u.https("", site, "/photos/by-s3", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", key, "-X", "PUT", "--data-binary", text,
			"-H", fmt.Sprintf("x-amz-content-sha256: %x", sha256.Sum256([]byte(text))))
		return text
	}
}

func (u *tasks) s3() {
	upload := u.uploader("s3.example.org", u.run(localCA))
	u.lasts(func() {
		text := upload()
		u.find(u.machines[1].do("cat", "/srv/colony/files/photos/by-s3"), text)
	})
}

func (u *tasks) s3AndSFTP() {
	out := u.run(localCA)
	password := u.find(out, `password of anna is +(\S+)`) // of this machine's own Anna
	upload := u.uploader(machinesS3, out)
	u.lasts(func() {
		u.gets(upload(), "curl", "-fsSk", "--noproxy", "*", "-u", "anna:"+password, "sftp://"+u.hosts[0]+":2022/photos/by-s3")
	})
}

func (u *tasks) export() {
	u.sh("echo shared >/srv/colony/shared")
	line := u.next()
	url := strings.Replace(u.find(u.sh(line), `nfs://\S+`), "?", "/shared?", 1)
	u.lasts(func() { u.gets("shared", "nfs-cat", url) })

	u.sh("echo 127.0.1.1 box1 >>/etc/hosts") // or Samba waits for a name server
	steps := u.sh(line + " " + u.next())
	u.sh(u.find(steps, `echo .*smb.conf`) + `; printf 'secret\nsecret\n' | smbpasswd -s -a root; ` + u.find(steps, `systemctl .*`))
	u.gets("shared", "smbclient", "//"+u.hosts[0]+"/colony", "-U", "root%secret", "-c", "get shared -")
}
