package gateway_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/caddyserver/caddy/v2"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/users"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The visitors: a stranger has no login, a former user has the password and key of a removed line.
const (
	stranger = ""
	former   = "former"
	anna     = "anna"
	boss     = "boss"
)

const folderLines = `everybody writes:$/home/{user}
everybody writes:$/team
everybody reads:$/handbook
anonymous reads:$/public
boss writes:$
`

// may is what stranger, anna and boss may do with a file: - nothing, r read, w also change. A
// former user may do nothing, and a static site shows what a stranger may read.
type may string

// objects are what lies in the served directory, and who reaches it on a site without folders, on
// one with folderLines, and on one without folders that exposes all it can.
var objects = []struct {
	name, target            string // of a symlink
	plain, folders, exposed may
}{
	{"public/notice", "", "rww", "rrw", "rww"},
	{"handbook/rules", "", "rww", "-rw", "rww"},
	{"team/plan", "", "rww", "-ww", "rww"},
	{"home/anna/diary", "", "rww", "-ww", "rww"},
	{"home/otto/diary", "", "rww", "--w", "rww"},
	{"team/project/.snapshots/own", "", "rww", "-ww", "rww"},

	{"team/to-plan", "plan", "rww", "-ww", "rww"},
	{"team/to-rules", "../handbook/rules", "rww", "-rw", "rww"},
	{"home/anna/to-otto", "../otto/diary", "rww", "--w", "rww"},
	{"public/to-anna", "../home/anna/diary", "rww", "-ww", "rww"},
	{"team/to-outside", "../../outside", "---", "---", "rrr"},
	{"team/to-users", "conf/users", "---", "---", "---"},
	{"team/to-key", ".honeyant/gateway/sftp/host_key", "---", "---", "---"},
	{"team/to-upload", ".honeyant-dav-abc", "---", "---", "---"},
	{"team/to-snapshot", "../.snapshots/daily/gone", "---", "---", "rww"},

	{".snapshots/daily/gone", "", "---", "---", "rww"}, // a colony refuses the change itself
	{"team/conf/users", "", "---", "---", "---"},
	{"team/conf/users.new", "", "---", "---", "---"},
	{"team/storage/pki/root.key", "", "---", "---", "---"},
	{"team/.honeyant/gateway/sftp/host_key", "", "---", "---", "---"},
	{"team/.honeyant-dav-abc", "", "---", "---", "---"},
	{"team/.honeyant-uploads/1/part", "", "---", "---", "---"},
	{"team/.honeyant-restoring-1/half", "", "---", "---", "---"},
	{".honeyant-trash/1/item", "", "---", "---", "---"},
	{".trash/2026-12-25T05Z.honeyant-abc/gone", "", "---", "---", "---"},
}

// house is a gateway with all doors on one directory.
type house struct {
	top, users          string
	drive, static, sftp string // addresses
}

func newHouse(t *testing.T, folders, expose string) *house {
	h := &house{top: t.TempDir() + "/top", drive: free(t), static: free(t), sftp: free(t)}
	h.users = h.top + "/team/conf/users"
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	check(t, err)
	for _, o := range objects {
		h.make(t, o.name, o.target, "content of "+o.name)
	}
	h.make(t, "../outside", "", "content of outside")
	lines := "# content of the users file\n" + strings.ReplaceAll(folders, "$", h.top)
	for _, name := range []string{anna, boss, former} {
		lines += fmt.Sprintf("%s:%s\n%[1]s s3:%[1]s:secret\n", name, hash)
	}
	check(t, os.WriteFile(h.users, []byte(lines), 0o600))
	_, err = users.Remove(h.users, former)
	check(t, err)
	h.make(t, "team/conf/users.new", "", "content of a users file that is being written")
	config, err := adapt(strings.NewReplacer("TOP", h.top, "USERS", h.users, "EXPOSE", expose, "DRIVE", h.drive, "STATIC", h.static, "SFTP", h.sftp).Replace(`{
		admin off
		log {
			output discard
		}
		default_bind 127.0.0.1
		storage file_system TOP/team/storage
		sftp TOP {
			listen SFTP
			users USERS
			EXPOSE
		}
	}
	http://DRIVE {
		EXPOSE
		s3 TOP {
			users USERS
			pass_unsigned
		}
		dav TOP {
			users USERS
			anonymous read
		}
	}
	http://STATIC {
		EXPOSE
		root * TOP
		publish .
		file_server browse
	}`))
	check(t, err)
	check(t, caddy.Load(config, true))
	t.Cleanup(func() { stopCaddy(t) })
	return h
}

// make writes a file, or a symlink if there is a target.
func (h *house) make(t *testing.T, name, target, content string) {
	name = h.top + "/" + name
	check(t, os.MkdirAll(path.Dir(name), 0o755))
	os.Remove(name)
	if target != "" {
		check(t, os.Symlink(target, name))
	} else {
		check(t, os.WriteFile(name, []byte(content), 0o644))
	}
}

// door is one protocol for one visitor. What its calls did is looked up on the disk.
type door struct {
	read, list    func(name string) string
	write, remove func(name string)
}

func (h *house) doors(t *testing.T, who string) map[string]door {
	web := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(web.CloseIdleConnections)
	at := func(address string, login func(*http.Request)) func(method, url, body string) string {
		return func(method, url, body string) string {
			r, err := http.NewRequest(method, "http://"+address+"/"+url, strings.NewReader(body))
			check(t, err)
			r.Header = http.Header{"Depth": {"1"}, "X-Drive": {"1"}, "Accept": {"application/json"}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
			if who != stranger {
				login(r)
			}
			resp, err := web.Do(r)
			check(t, err)
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			check(t, err)
			if resp.StatusCode >= http.StatusInternalServerError {
				t.Errorf("%s /%s by %q: %s", method, url, who, text)
			}
			if resp.StatusCode >= http.StatusBadRequest {
				return ""
			}
			return string(text)
		}
	}
	static := at(h.static, func(*http.Request) {})
	drive := at(h.drive, func(r *http.Request) { r.SetBasicAuth(who, "secret") })
	s3 := at(h.drive, func(r *http.Request) {
		check(t, v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: who, SecretAccessKey: "secret"}, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
	})
	all := map[string]door{
		"WebDAV": {
			func(name string) string { return drive("GET", name, "") },
			func(dir string) string { return drive("PROPFIND", dir+"/", "") + drive("GET", dir+"/", "") },
			func(name string) { drive("PUT", name, "new") },
			func(name string) { drive("DELETE", name, "") },
		},
		"page": {
			func(name string) string { return drive("GET", name, "") },
			func(dir string) string { return drive("GET", dir+"?drive=list", "") },
			func(name string) { drive("POST", name+"?drive=upload&size=3&offset=0&time=1&replace", "new") },
			func(name string) { drive("POST", name+"?drive=delete", "") },
		},
	}
	if who == stranger {
		all["static"] = door{
			func(name string) string { return static("GET", name, "") },
			func(dir string) string { return static("GET", dir+"/", "") },
			func(name string) { static("PUT", name, "new") },
			func(name string) { static("DELETE", name, "") },
		}
	} else {
		all["S3"] = door{
			func(name string) string { return s3("GET", name, "") },
			func(dir string) string {
				bucket, prefix, _ := strings.Cut(dir+"/", "/")
				return s3("GET", bucket+"?delimiter=/&prefix="+prefix, "")
			},
			func(name string) { s3("PUT", name, "new") },
			func(name string) { s3("DELETE", name, "") },
		}
	}
	if c := h.dialSFTP(t, who); c != nil {
		all["SFTP"] = sftpDoor(c)
	} else if who == anna || who == boss {
		t.Errorf("%s cannot log in by SFTP", who)
	}
	return all
}

// dialSFTP returns nil if the login fails.
func (h *house) dialSFTP(t *testing.T, who string) *sftp.Client {
	conn, err := ssh.Dial("tcp", h.sftp, &ssh.ClientConfig{User: who, Auth: []ssh.AuthMethod{ssh.Password("secret")}, HostKeyCallback: ssh.InsecureIgnoreHostKey()})
	if err != nil {
		return nil
	}
	t.Cleanup(func() { conn.Close() })
	c, err := sftp.NewClient(conn)
	check(t, err)
	return c
}

func sftpDoor(c *sftp.Client) door {
	return door{
		func(name string) string {
			var text strings.Builder
			if f, err := c.Open(name); err == nil {
				io.Copy(&text, f)
				f.Close()
			}
			return text.String()
		},
		func(dir string) (names string) {
			list, _ := c.ReadDir(dir)
			for _, info := range list {
				names += info.Name() + " "
			}
			return names
		},
		func(name string) {
			if f, err := c.Create(name); err == nil {
				f.Write([]byte("new"))
				f.Close()
			}
		},
		func(name string) { c.Remove(name) },
	}
}

// try returns what a door lets its visitor do with an object, and puts the object back.
func (h *house) try(t *testing.T, d door, name, target string) (reads, lists, writes, removes bool) {
	file := name
	if target != "" {
		file = path.Join(path.Dir(name), target)
	}
	was, err := os.ReadFile(h.top + "/" + file)
	check(t, err)
	reads = strings.Contains(d.read(name), "content of")
	lists = slices.Contains(strings.FieldsFunc(d.list(path.Dir(name)), func(r rune) bool { return strings.ContainsRune(`<>"/ `, r) }), path.Base(name))
	d.write(name)
	now, _ := os.ReadFile(h.top + "/" + file)
	if target == "" {
		d.remove(name)
		_, err = os.Lstat(h.top + "/" + name)
	}
	if writes, removes = string(now) != string(was), err != nil; writes || removes {
		h.make(t, file, "", string(was))
	}
	if target != "" {
		h.make(t, name, target, "")
	}
	return reads, lists, writes, removes
}

func TestEveryVisitorObjectAndDoor(t *testing.T) {
	for site, c := range [][3]string{{"plain", "", ""}, {"folders", folderLines, ""}, {"exposed", "", "expose snapshots symlinks"}} {
		t.Run(c[0], func(t *testing.T) {
			h := newHouse(t, c[1], c[2])
			for i, who := range []string{stranger, anna, boss, former} {
				for protocol, d := range h.doors(t, who) {
					for _, o := range objects {
						want := ([]may{o.plain, o.folders, o.exposed}[site] + "-")[i]
						// A bucket has no dot in front, and no symlink leads from one to another.
						if protocol == "S3" && (o.name[0] == '.' || o.name != "team/to-outside" && strings.HasPrefix(o.target, "../") && o.name[:4] != "home") {
							want = '-'
						}
						reads, lists, writes, removes := h.try(t, d, o.name, o.target)
						if o.target != "" { // a door may list or replace the link itself
							lists, writes, removes = reads, writes || want == 'w', want == 'w'
						}
						if reads != (want != '-') || lists != reads || writes != (want == 'w') || removes != writes {
							t.Errorf("%s, %s, %s: reads %v, lists %v, writes %v, removes %v; want %c", protocol, cmp.Or(who, "stranger"), o.name, reads, lists, writes, removes, want)
						}
					}
				}
			}
		})
	}
}

func TestTheRefusalOfASymlinkNamesTheOption(t *testing.T) {
	h := newHouse(t, "", "")
	_, static, _ := client(t, "GET", "http://"+h.static+"/team/to-outside", "")
	_, drive, _ := client(t, "GET", "http://"+h.drive+"/team/to-outside", "")
	for _, said := range []string{static, drive} {
		if !strings.Contains(said, "expose symlinks") {
			t.Errorf("the refusal is %q", said)
		}
	}
}

func TestADownloadEndsWithItsUser(t *testing.T) {
	h := newHouse(t, "", "")
	check(t, os.Truncate(h.top+"/team/plan", 1<<40))
	resp, err := http.Get("http://anna:secret@" + h.drive + "/team/plan")
	check(t, err)
	defer resp.Body.Close()
	_, err = users.Remove(h.users, anna)
	check(t, err)
	late := time.AfterFunc(30*time.Second, func() { resp.Body.Close() })
	for err == nil {
		_, err = io.CopyN(io.Discard, resp.Body, 256<<10)
		time.Sleep(time.Millisecond)
	}
	if !late.Stop() || resp.StatusCode != http.StatusOK {
		t.Errorf("the download went on: %s", resp.Status)
	}
}

func TestKeyFilesOfTheConfigurationAreNotServed(t *testing.T) {
	dir, _ := files(t)
	check(t, os.WriteFile(dir+"/site.key", []byte("private"), 0o600))
	_, err := adapt(fmt.Sprintf("example.org {\n\ttls %s/site.crt %[1]s/site.key\n}", dir))
	check(t, err)
	site := "http://" + load(t, fmt.Sprintf(`ADDR {
		publish .
		file_server {
			root /nowhere
			pass_thru
		}
		file_server {
			root %s
		}
	}`, dir))
	for name, want := range map[string]int{"/a": http.StatusOK, "/site.key": http.StatusNotFound} {
		if got, _, _ := client(t, "GET", site+name, ""); got != want {
			t.Errorf("%s: %d", name, got)
		}
	}
}
