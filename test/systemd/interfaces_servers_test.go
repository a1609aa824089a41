// This file lists the interfaces of TestSpeedOfInterfaces, and starts each side's server.

package systemd_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"github.com/aws/aws-sdk-go-v2/aws"
	"golang.org/x/crypto/ssh"
)

var benchInterfaces = []benchInterface{
	{"mount", mountSteps, []benchPeer{{"local disk", "yes", mountSteps}}},
	{"NFS", ourNFS, []benchPeer{{"nfs-ganesha", "yes", ganesha}}},
	{"S3", ourS3, []benchPeer{{"MinIO", "yes", minIO}}},
	{"WebDAV", ourWebDAV, []benchPeer{{"rclone serve", "no", rcloneWebDAV}}},
	{"SFTP", ourSFTP, []benchPeer{{"rclone serve", "no", rcloneSFTP}, {"OpenSSH", "yes", openSSH}}},
	{"the drive's page", ourPage, []benchPeer{{"nginx", "no", nginxUploads}}},
	{"static files", ourStatic, []benchPeer{{"nginx", "", nginxStatic}}},
	{"PHP", ourPHP, []benchPeer{{"nginx", "", nginxPHP}}},
	{"a proxied program", ourProxy, []benchPeer{{"nginx", "", nginxProxy}}},
	{"deploy", ourDeploy, []benchPeer{{"rsync", "no", rsyncDeploy}}},
}

const (
	benchPassword = "a-long-password"
	programPort   = 8070
)

func mountSteps(m *benchMachine) []benchStep {
	dir := m.folder("mount")
	read := func(s fileSet) error {
		return m.here("[ $(find %s/%s -type f -exec cat {} + | wc -c) = %d ]", dir, s.name, s.count*s.size)
	}
	return []benchStep{timed("copy and fsync", m.copyTo(dir)), timed("read", read).checkedBy(m.compareIn(dir))}
}

func ourNFS(m *benchMachine) []benchStep {
	dir := m.folder("nfs")
	m.mustType(fmt.Sprintf("honeyant export %s --to %s.0/24 --any-port --no-root-squash", dir, subnet))
	m.awaitPort(2049)
	return nfsSteps(m, dir)
}

const ganeshaConfig = `NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; }
NFSV4 { Graceless = true; Only_Numeric_Owners = true; RecoveryRoot = /srv/recovery; }
EXPORT { Export_Id = 1; Path = /srv/nfs; Pseudo = /nfs; Access_Type = RW; Squash = None; SecType = sys; FSAL { Name = VFS; } }
`

func ganesha(m *benchMachine) []benchStep {
	dir := m.folder("nfs")
	m.folder("recovery")
	m.write("/root/ganesha.conf", ganeshaConfig)
	m.serve(2049, "ganesha.nfsd -F -L STDERR -f /root/ganesha.conf -p /run/ganesha.pid")
	return nfsSteps(m, dir)
}

// nfsSteps uses the tools of libnfs, which connect once for each file. They must not bind the few
// ports below 1024, and cannot write a large file.
func nfsSteps(m *benchMachine, dir string) []benchStep {
	each := fmt.Sprintf("setpriv --bounding-set -net_bind_service --inh-caps -net_bind_service xargs -P %d -I @", clients)
	url := "'nfs://" + m.address + "/nfs/@?version=4'"
	makeDirs := func(s fileSet) error {
		return m.here("cd %s; find %s -type d -exec mkdir %s/{} ';'", setsInside, s.name, dir)
	}
	upload := func(s fileSet) error {
		return m.fromAfar(s.dir, "find %s -type f | %s nfs-cp @ %s >/dev/null", s.name, each, url)
	}
	copyLarge := func(s fileSet) error {
		if !s.isLarge() {
			return nil
		}
		return m.copyTo(dir)(s)
	}
	received := filepath.Join(m.t.TempDir(), "received")
	download := func(s fileSet) error {
		return m.fromAfar(s.dir, "find %s -type f | %s nfs-cat %s >>%s", s.name, each, url, received)
	}
	compare := func(s fileSet) error {
		return errors.Join(expectConcatenated(received, s), os.Remove(received), m.compareIn(dir)(s))
	}
	return []benchStep{
		timed("upload", upload).after(makeDirs).forSmall(),
		timed("download", download).after(copyLarge).checkedBy(compare),
	}
}

func ourS3(m *benchMachine) []benchStep {
	said := m.addSite("s3.test --internal --user sam --s3 " + m.folder("objects"))
	key := aws.Credentials{AccessKeyID: mustFind(m.t, `KEY_ID=(\S+)`, said), SecretAccessKey: mustFind(m.t, `ACCESS_KEY=(\S+)`, said)}
	return m.web("s3.test", 443).s3Steps(key)
}

func minIO(m *benchMachine) []benchStep {
	settings := "-E MINIO_BROWSER=off -E MINIO_UPDATE=off -E MINIO_ROOT_USER=sam -E MINIO_ROOT_PASSWORD=" + benchPassword
	m.serve(9000, settings+" minio server --quiet --certs-dir /root/certs "+m.folder("objects"))
	return m.web("s3.test", 9000).s3Steps(aws.Credentials{AccessKeyID: "sam", SecretAccessKey: benchPassword})
}

// addLogin adds a site with a new user, and returns the password.
func (m *benchMachine) addLogin(user, flags string) string {
	return mustFind(m.t, `The password of \w+ is\s+(\S+)`, m.addSite(flags+" --user "+user))
}

func (m *benchMachine) addDrive(name string) *webClient {
	password := m.addLogin(name, name+".test --internal --dav "+m.folder(name))
	c := m.web(name+".test", 443)
	c.prepare = func(r *http.Request) error {
		r.SetBasicAuth(name, password)
		r.Header.Set("X-Drive", "1")
		return nil
	}
	return c
}

func ourWebDAV(m *benchMachine) []benchStep { return m.addDrive("dav").davSteps() }

func rcloneWebDAV(m *benchMachine) []benchStep {
	m.serve(8443, "rclone serve webdav --addr :8443 --cert /root/certs/public.crt --key /root/certs/private.key "+m.folder("dav"))
	return m.web("dav.test", 8443).davSteps()
}

func ourSFTP(m *benchMachine) []benchStep {
	password := m.addLogin("sofia", "sftp --sftp "+m.folder("sftp"))
	m.awaitPort(2022)
	return sftpLogin{machine: m, port: 2022, user: "sofia", auth: ssh.Password(password)}.steps()
}

func rcloneSFTP(m *benchMachine) []benchStep {
	m.serve(2022, "rclone serve sftp --addr :2022 --key /etc/ssh/ssh_host_ed25519_key --user sofia --pass "+benchPassword+" "+m.folder("sftp"))
	return sftpLogin{machine: m, port: 2022, user: "sofia", auth: ssh.Password(benchPassword)}.steps()
}

func openSSH(m *benchMachine) []benchStep {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(m.fleet.config), "key"))
	check(m.t, err)
	key, err := ssh.ParsePrivateKey(text)
	check(m.t, err)
	return sftpLogin{machine: m, port: 22, user: "root", auth: ssh.PublicKeys(key), top: m.folder("openssh"), asksForSync: true}.steps()
}

func ourPage(m *benchMachine) []benchStep {
	c := m.addDrive("page")
	c.await("/?drive=list")
	upload := func(name string, content []byte) error {
		return c.send("POST", fmt.Sprintf("/%s?drive=upload&time=0&offset=0&size=%d", name, len(content)), content)
	}
	return pageSteps(c, upload, "?drive=list")
}

func nginxUploads(m *benchMachine) []benchStep {
	c := m.nginx("page")
	return pageSteps(c, c.put, "")
}

func pageSteps(c *webClient, upload func(name string, content []byte) error, listQuery string) []benchStep {
	return []benchStep{
		timed("upload", eachFile(upload)).checkedBy(c.download("/")),
		timed("list", c.list("GET", listQuery)).forSmall(),
	}
}

// nginxConfig has the peer's sites, and the program behind each proxy, which serves the sets.
var nginxConfig = fmt.Sprintf(`user root; worker_processes auto; pid /run/bench-nginx.pid; events {}
http {
	sendfile on; keepalive_requests 1000000; client_max_body_size 0; access_log off;
	server { listen %d; root %s; autoindex on; }
	include /root/sites*.conf;
}
`, programPort, setsInside)

var nginxSites = fmt.Sprintf(`ssl_certificate /root/certs/public.crt; ssl_certificate_key /root/certs/private.key;
ssl_protocols TLSv1.3; client_body_temp_path /srv/bodies; autoindex on;
upstream program { server 127.0.0.1:%d; keepalive 64; }
server { listen 443 ssl; server_name page.test; root /srv/page; dav_methods PUT; create_full_put_path on; autoindex_format json; }
server { listen 443 ssl; server_name static.test; root /srv/static; }
server { listen 443 ssl; server_name deploy.test; root /srv/deploy; }
server { listen 443 ssl; server_name php.test; root /srv/php;
	location ~ \.php$ { include /etc/nginx/fastcgi.conf; fastcgi_pass unix:/run/php/php-fpm.sock; } }
server { listen 443 ssl; server_name proxy.test;
	location / { proxy_pass http://program; proxy_http_version 1.1; proxy_set_header Connection ""; } }
`, programPort)

func (m *benchMachine) startNginx() {
	if !m.hasWeb {
		m.hasWeb = true
		m.write("/root/nginx.conf", nginxConfig)
		m.mustType("systemd-run --service-type=forking nginx -c /root/nginx.conf")
	}
}

// nginx returns a client of one of nginxSites.
func (m *benchMachine) nginx(site string) *webClient {
	m.folder(site)
	m.write("/root/sites.conf", nginxSites)
	m.startNginx()
	return m.web(site+".test", 443)
}

// siteSteps downloads the sets from a directory that has a front page.
func siteSteps(m *benchMachine, c *webClient, dir, front, beforeName string) []benchStep {
	c.await(front)
	return []benchStep{timed("download", c.download(beforeName)).after(m.copyTo(dir))}
}

func ourStatic(m *benchMachine) []benchStep {
	dir := m.folder("static")
	m.write(dir+"/index.html", "hello")
	m.addSite("static.test --internal --root " + dir)
	return siteSteps(m, m.web("static.test", 443), dir, "/", "/")
}

func nginxStatic(m *benchMachine) []benchStep {
	return siteSteps(m, m.nginx("static"), m.folder("static"), "/", "/")
}

// addScript starts the machine's FPM, and writes a script that sends the file that it is asked for.
func (m *benchMachine) addScript() (dir string) {
	dir = m.folder("php")
	m.mustType(`systemctl start "$(basename /lib/systemd/system/php*-fpm.service)"`)
	m.write(dir+"/index.php", `<?php header('Content-Type: font/woff2'); if (isset($_GET['file'])) readfile(__DIR__ . '/' . $_GET['file']);`)
	return dir
}

func ourPHP(m *benchMachine) []benchStep {
	dir := m.addScript()
	m.addSite("php.test --internal --php " + dir)
	return siteSteps(m, m.web("php.test", 443), dir, "/index.php", "/index.php?file=")
}

func nginxPHP(m *benchMachine) []benchStep {
	return siteSteps(m, m.nginx("php"), m.addScript(), "/index.php", "/index.php?file=")
}

func proxySteps(c *webClient) []benchStep {
	c.await("/")
	return []benchStep{timed("download", c.download("/"))}
}

func ourProxy(m *benchMachine) []benchStep {
	m.startNginx()
	m.addSite(fmt.Sprint("proxy.test --internal --to http://127.0.0.1:", programPort))
	return proxySteps(m.web("proxy.test", 443))
}

func nginxProxy(m *benchMachine) []benchStep { return proxySteps(m.nginx("proxy")) }

func ourDeploy(m *benchMachine) []benchStep {
	return releaseSteps(m, func(s fileSet) (string, *webClient, string) {
		host := s.name + ".test"
		return fmt.Sprintf("%s deploy ./%s --site %s --internal", m.program, s.name, host), m.web(host, 443), "/"
	})
}

func rsyncDeploy(m *benchMachine) []benchStep {
	c := m.nginx("deploy")
	return releaseSteps(m, func(s fileSet) (string, *webClient, string) {
		return fmt.Sprintf("rsync -a --delete %s %s:/srv/deploy/", s.name, m.address), c, "/" + s.name + "/"
	})
}
