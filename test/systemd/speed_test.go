// This test compares the tutorial's site with one on a plain machine. The sides are asked in turns,
// so a busy host slows all alike.

package systemd_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

const (
	blogHost = "blog.test"
	// The first rounds fill the caches, and do not count.
	warmRounds = 5
	pageRounds = 60
	fileRounds = 1000
	// A colony is at rest this long after its last visitor, and is then watched for restSpan.
	settleSpan = 15 * time.Second
	restSpan   = time.Minute // twice the period of the gateways' probes
)

// unpackBlog makes of Debian's package a directory like that of wordpress.org. WordPress must not
// call home.
const unpackBlog = `tar -C /usr/share --dereference --exclude wp-config.php --exclude .htaccess -c wordpress | tar -C /srv -x
sed -i '1a const WP_HTTP_BLOCK_EXTERNAL = true, DISABLE_WP_CRON = true;' /srv/wordpress/wp-config-sample.php
tar -C /srv -cf /root/wordpress.tar wordpress
chown -R www-data: /srv/wordpress`

const nginxSite = `server {
	listen 443 ssl;
	ssl_certificate /root/certificate.pem;
	ssl_certificate_key /root/key.pem;
	root /srv/wordpress;
	index index.php;
	location ~ \.php$ {
		include snippets/fastcgi-php.conf;
		fastcgi_pass unix:/run/php/php-fpm.sock;
	}
}
`

const startPlain = `cd /root
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out certificate.pem -subj /CN=` + blogHost + `
mariadb-install-db --user=mysql --skip-test-db
systemctl restart mariadb php8.2-fpm nginx
mariadb -e "create database app; grant all on app.* to app@localhost identified by 'plain'"`

// contender is one way to the blog: a column of the table.
type contender struct {
	t        *testing.T
	client   *http.Client
	machines []*container // those whose processor time the column shows
}

func TestSiteSpeed(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "speed" {
		t.Skip("measures WordPress in containers: run make suite NAME=bench-site")
	}
	plain, owner, other := startContenders(t)
	all := []*contender{plain, owner, other}
	page := race(all, pageRounds, "/", "Hello world!")
	file := race(all, fileRounds, "/wp-includes/css/dashicons.min.css", "dashicons")
	time.Sleep(settleSpan)
	rest := atRest(all)

	fmt.Println("\n| | one plain machine | colony, the database's machine | colony, another |")
	fmt.Println("|---|---|---|---|")
	printCompared("WordPress's front page, median ms", "%.0f", page)
	printCompared("a style sheet of 59 KB, median ms", "%.2f", file)
	fmt.Printf("| processor time at rest, ms a second | %.1f | %.1f | %.1f |\n\n", rest[0], rest[1], rest[2])
	fmt.Printf("%s\n\n", provenance(plain.machines[0], owner.machines[0]))
}

// startContenders boots three machines for the colony, and a plain one. The first has both
// databases.
func startContenders(t *testing.T) (plain, owner, other *contender) {
	f := newFleet(t, 4)
	packages := repository(t, "nginx", "php", "php-fpm", "php-mysql", "wordpress", "wordpress-theme-twentytwentythree")
	for range 3 {
		c := f.addSystem("/", "--boot", "--capability=CAP_NET_ADMIN,CAP_IPC_LOCK", "--bind="+t.TempDir()+":/var/lib/honeyant")
		c.useRepository(packages)
		c.mustType("apt-get update; apt-get install -y php-mysql; systemctl start ssh php8.2-fpm")
	}
	alone := f.addPlain(packages)
	members := f.machines[:3]
	first := members[0]
	t.Cleanup(func() { // an orderly end would hand the databases from machine to machine
		for _, c := range members {
			c.kill()
		}
	})

	f.shell("honeyant up --capacity 2GiB --allow sites,services " + strings.Join(f.hosts[:3], " "))
	run(t, "cp", alone.root+"/root/wordpress.tar", first.root+"/root")
	first.mustType(`honeyant service add /srv/colony/db --recipe mariadb
		honeyant service add /srv/colony/pg --recipe postgres
		honeyant service handover /srv/colony/db --to box1
		honeyant service handover /srv/colony/pg --to box1
		tar -C /srv/colony -xf /root/wordpress.tar
		honeyant site add ` + blogHost + ` --php /srv/colony/wordpress --internal --trial 0`)
	password := strings.TrimSpace(first.mustType("honeyant service password /srv/colony/db"))

	plain = f.contender(3, alone)
	owner = f.contender(0, first)
	other = f.contender(1, members[1:]...)
	plain.install("localhost", "plain")
	owner.install("127.0.0.7:13306", password)
	other.await("/", "Hello world!")
	return plain, owner, other
}

// addPlain boots a machine with nginx, FPM and MariaDB as Debian sets them up, on this host's disk.
func (f *fleet) addPlain(packages string) *container {
	c := f.addSystem("/", "--boot", "--bind="+f.t.TempDir()+":/srv", "--bind="+f.t.TempDir()+":/var/lib/mysql")
	c.useRepository(packages)
	c.mustType("chmod 755 /srv; apt-get update; apt-get install -y nginx php php-mysql wordpress wordpress-theme-twentytwentythree")
	c.mustType(unpackBlog)
	c.write("/etc/nginx/sites-enabled/default", nginxSite)
	c.mustType(startPlain)
	return c
}

// contender asks the machine at a place in HTTP/1.1, on one connection, without compression.
func (f *fleet) contender(place int, machines ...*container) *contender {
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return localcluster.Dialer{From: f.person}.DialContext(ctx, "tcp", host(place)+":443")
		},
		TLSClientConfig:    &tls.Config{InsecureSkipVerify: true},
		DisableCompression: true,
	}
	f.t.Cleanup(transport.CloseIdleConnections)
	return &contender{t: f.t, client: &http.Client{Transport: transport, Timeout: stepLimit}, machines: machines}
}

// ask posts a form, or gets the path if there is none. The answer must have the wanted words.
func (c *contender) ask(path string, form url.Values, want string) (time.Duration, error) {
	send := c.client.Get
	if form != nil {
		send = func(to string) (*http.Response, error) { return c.client.PostForm(to, form) }
	}
	began := time.Now()
	answer, err := send("https://" + blogHost + path)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	var body strings.Builder
	_, err = io.Copy(&body, answer.Body)
	took := time.Since(began)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.Contains(body.String(), want)) {
		err = fmt.Errorf("%s: %s without %q: %.2000s", path, answer.Status, want, body.String())
	}
	return took, err
}

func (c *contender) await(path, want string) {
	c.machines[0].until(stepLimit, path+" with "+want, func() bool {
		_, err := c.ask(path, nil, want)
		return err == nil
	})
}

func (c *contender) install(database, password string) {
	c.await("/wp-admin/setup-config.php", "WordPress")
	form := url.Values{"dbname": {"app"}, "uname": {"app"}, "pwd": {password}, "dbhost": {database}, "prefix": {"wp_"}, "noapi": {"1"}}
	_, err := c.ask("/wp-admin/setup-config.php?step=2", form, "Run the installation")
	check(c.t, err)
	form = url.Values{"weblog_title": {"Honey"}, "user_name": {author}, "admin_email": {author + "@" + blogHost},
		"admin_password": {authorsPassword}, "admin_password2": {authorsPassword}}
	_, err = c.ask("/wp-admin/install.php?step=2", form, "Success")
	check(c.t, err)
}

// race returns each contender's median in ms. Each round begins with the next contender.
func race(all []*contender, rounds int, path, want string) (medians []float64) {
	times := make([][]time.Duration, len(all))
	for round := range warmRounds + rounds {
		for turn := range all {
			i := (round + turn) % len(all)
			took, err := all[i].ask(path, nil, want)
			check(all[i].t, err)
			times[i] = append(times[i], took)
		}
	}
	for _, each := range times {
		sorted := slices.Sorted(slices.Values(each[warmRounds:]))
		medians = append(medians, sorted[rounds/2].Seconds()*1000)
	}
	return medians
}

// atRest returns the ms of processor time that each contender takes in a second, for one machine.
func atRest(all []*contender) (means []float64) {
	var before []time.Duration
	for _, c := range all {
		before = append(before, c.processorTime())
	}
	time.Sleep(restSpan)
	for i, c := range all {
		used := c.processorTime() - before[i]
		means = append(means, used.Seconds()*1000/restSpan.Seconds())
	}
	return means
}

// processorTime is the mean of its machines, with all that runs on them.
func (c *contender) processorTime() (sum time.Duration) {
	for _, m := range c.machines {
		group := mustFind(c.t, `(?m)^0::(.*/`+m.group+`-\d+)`, hostFile(c.t, fmt.Sprintf("/proc/%d/cgroup", m.init)))
		mount := mustFind(c.t, `(?m)^\S+ (\S+) cgroup2 `, hostFile(c.t, "/proc/mounts"))
		usage := mustFind(c.t, `usage_usec (\d+)`, hostFile(c.t, filepath.Join(mount, group, "cpu.stat")))
		micros, err := strconv.Atoi(usage)
		check(c.t, err)
		sum += time.Duration(micros) * time.Microsecond
	}
	return sum / time.Duration(len(c.machines))
}

func hostFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	return string(text)
}

// printCompared prints a row. In brackets is the factor against the first figure.
func printCompared(title, format string, figures []float64) {
	fmt.Printf("| %s | "+format+" |", title, figures[0])
	for _, figure := range figures[1:] {
		fmt.Printf(" "+format+" (%.2f) |", figure, figure/figures[0])
	}
	fmt.Println()
}

// measuredOn names the program's commit and the host.
func measuredOn(member *container) string {
	t := member.t
	commit := mustFind(t, `honeyant (?:\S+\+\d+\.)?(\S+)`, member.do("honeyant", "--version"))
	processor := mustFind(t, `(?m)^(?:model name|CPU part)\s*: (.*)`, hostFile(t, "/proc/cpuinfo"))
	kernel := mustFind(t, `^([\d.]+)`, hostFile(t, "/proc/sys/kernel/osrelease"))
	return fmt.Sprintf("Commit %s, %s; %d x %s, Linux %s", commit, time.Now().Format(time.DateOnly), runtime.NumCPU(), processor, kernel)
}

// provenance adds the other programs.
func provenance(plain, member *container) string {
	t, line := plain.t, measuredOn(member)
	for _, p := range [][2]string{{"WordPress", "wordpress"}, {"PHP", "php8.2-fpm"}, {"MariaDB", "mariadb-server"}, {"nginx", "nginx"}} {
		version := mustFind(t, `(\d+\.\d+\.\d+)`, plain.do("dpkg-query", "--show", "--showformat=${Version}", p[1]))
		line += ", " + p[0] + " " + version
	}
	return line + "."
}
