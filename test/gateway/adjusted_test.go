package gateway_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// twoWithPHP starts two gateways. The FPM of the second has more settings.
func twoWithPHP(t *testing.T, settings string, caddyfile ...string) (a, b member) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	programs, _ := filepath.Glob("/usr/sbin/php-fpm*")
	if len(programs) == 0 {
		t.Skip("php-fpm is not installed")
	}
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	a, b = member{c.Machines[0], t}, member{c.Machines[1], t}
	t.Setenv(phpfpm.Variable, "127.0.0.1:9000") // each machine has a network of its own
	for m, more := range map[member]string{a: "", b: settings} {
		conf := t.TempDir() + "/conf"
		check(t, os.WriteFile(conf, []byte("[global]\nerror_log=/dev/null\n[a]\nlisten=127.0.0.1:9000\npm=static\npm.max_children=2\n"+more), 0o644))
		m.Spawn(m.Command(t.Context(), programs[0], "-n", "-F", "-R", "-y", conf), m.Log+".fpm")
		for _, text := range caddyfile {
			check(t, os.MkdirAll(m.home(), 0o700))
			check(t, os.WriteFile(m.home()+"/Caddyfile", []byte(text), 0o644))
		}
		m.serve()
	}
	return a, b
}

func (m member) save(name, text string) {
	m.t.Helper()
	check(m.t, os.MkdirAll(filepath.Dir(m.Mount+name), 0o755))
	check(m.t, os.WriteFile(m.Mount+name, []byte(text), 0o644))
}

// The second machine's PHP has a store of its own for sessions.
func TestPHPSitesOfAColony(t *testing.T) {
	a, b := twoWithPHP(t, "php_value[session.save_handler]=elsewhere\nphp_value[session.save_path]=tcp://store\n")
	for _, release := range []string{"1", "2"} {
		a.save("/shop/"+release+"/index.php", `<?php session_start(); echo $_SESSION['n'] = ($_SESSION['n'] ?? 0) + 1;`)
	}
	a.save("/shop/1/store.php", `<?php echo ini_get('session.save_path');`)
	a.save("/shop/1/cron.php", `<?php file_put_contents('ran', 'x', FILE_APPEND);`)
	a.save("/shop/1/start.php", `<?php $tls = ['verify_peer' => false, 'verify_peer_name' => false, 'SNI_enabled' => false];
		$s = stream_socket_client('ssl://127.0.0.1:8443', timeout: 30, context: stream_context_create(['ssl' => $tls]));
		fwrite($s, "POST /cron.php HTTP/1.1\r\nHost: shop.test:8443\r\nContent-Length: 0\r\n\r\n");
		fclose($s);`)
	a.save("/shop/1/data/.htaccess", "Require all denied\nHeader set A b")
	a.save("/shop/1/data/page.txt", "secret")
	check(t, os.Symlink("1", a.Mount+"/shop/current"))
	a.says(0, "data/.htaccess have no effect: Header (line 2)", "site", "add", "shop.test:8443", "--internal", "--php", a.Mount+"/shop/current", "--user", "www-data")

	// curl names no host in a handshake with an address.
	nameless := func(m member, path string) string {
		return m.get("https://127.0.0.1:8443"+path, "-k", "-H", "Host: shop.test:8443", "-b", "PHPSESSID=abc")
	}
	a.Colony.Until(time.Minute, "both sites", func() bool { return nameless(a, "/") == "1 200" })
	a.Colony.Until(time.Minute, "both sites", func() bool { return strings.HasSuffix(nameless(b, "/store.php"), " 200") })
	if got := nameless(b, "/store.php"); got != "tcp://store 200" {
		t.Errorf("the chosen store is %q", got)
	}
	if got := nameless(b, "/data/page.txt"); !strings.HasSuffix(got, " 403") {
		t.Errorf("a denied file gives %q", got)
	}
	for range 5 { // as WordPress starts its scheduled work
		nameless(a, "/start.php")
	}
	a.Colony.Until(time.Minute, "the scripts that nobody waits for", func() bool {
		ran, _ := os.ReadFile(a.Mount + "/shop/1/ran")
		return string(ran) == "xxxxx"
	})
	check(t, os.Symlink("2", a.Mount+"/shop/next"))
	check(t, os.Rename(a.Mount+"/shop/next", a.Mount+"/shop/current"))
	if got := nameless(a, "/"); got != "2 200" {
		t.Errorf("after a release the session has %q", got)
	}
	if names, err := os.ReadDir(a.Mount + "/shop/2"); len(names) != 1 {
		t.Errorf("the site's tree has %v: %v", names, err)
	}
}

func TestAdjustedSitesOfAColony(t *testing.T) {
	a, b := twoWithPHP(t, "")
	a.save("/www/index.php", `<?php if (file_exists('broken')) http_response_code(500); echo $_SERVER['REMOTE_USER'] ?? '', $_SERVER['PHP_AUTH_PW'] ?? '';`)
	a.save("/files/note", "private")
	a.says(0, "Added", "site", "add", ":8081", "--dav", a.Mount+"/files")
	add := []string{"site", "add", ":8080", "--php", a.Mount + "/www", "--login", "otto", "--replace"}
	a.says(2, "where systemd does not run the daemon", add...)
	added := a.OK(append(add, "--user", "www-data", "--caddy", "respond /own own")...)
	password := regexp.MustCompile(`password of otto is\s+(\S+)`).FindStringSubmatch(added.Out + added.Errs)
	if password == nil {
		t.Fatal("no password was printed")
	}
	otto := "http://otto:" + password[1] + "@127.0.0.1:"
	a.Colony.Until(time.Minute, "the login", func() bool { return b.get(otto+"8080/") == "otto 200" })
	b.gets(otto+"8080/own", "own 200")
	b.gets("http://127.0.0.1:8080/", " 401")
	b.gets(otto+"8081/note", " 404")
	a.says(0, "--login otto --caddy 'respond /own own'", "site", "ls")
	a.says(0, "password nothing", "user", "ls")

	for _, bad := range [][2]string{{"respnod /own", "line 1: unrecognized directive"}, {"root * /", "cannot have root"}, {"@a path_regexp (\nrespond @a a", "missing closing"}} {
		a.says(2, bad[1], append(add, "--caddy", "none", "--caddy", bad[0])...)
		b.gets(otto+"8080/own", "own 200")
	}
	a.says(2, "would lose these lines", append(add, "--caddy", "redir /a /b")...)
	a.says(0, ":8084 has: --php "+a.Mount+"/www --user www-data --login otto", "site", "add", ":8080", ":8084", "--deadline", "2m", "--replace")
	a.Colony.Until(time.Minute, "the second name", func() bool { return b.get(otto+"8084/own") == "own 200" })
	b.gets("http://127.0.0.1:8080/", " 401")
	b.gets("http://127.0.0.1:8084/", " 401")
	a.says(0, "Removed", "site", "rm", ":8084")

	a.says(2, "in quotes", append(add, "--header", "X-Frame-Options:", "DENY")...)
	a.says(0, "Added", "site", "add", ":8082", "--redirect", "http://a.test:8083", "--header", "A: b")
	a.says(0, "there already", "site", "add", ":8082", "--redirect", "http://a.test:8083", "--replace")
	a.says(0, "Replaced", "site", "add", ":8082", "--header", "", "--replace")
	a.says(0, "Added", "site", "add", "http://a.test:8083", "--redirect", "http://b.test:8083")
	a.says(2, "redirect to each other", "site", "add", "http://b.test:8083", "--redirect", "http://a.test:8083")

	// The probes see through the login.
	a.save("/www/broken", "")
	a.Colony.Until(2*time.Minute, "a report of the failure", func() bool {
		r, _ := a.Call(localcluster.CallLimit, "site", "ls")
		return strings.Contains(r.Out+r.Errs, "it answers 500")
	})
	a.says(0, "Nobody can log in at :8080", "user", "rm", "otto")
	a.Colony.Until(time.Minute, "the end of the login", func() bool { return strings.HasSuffix(b.get(otto+"8080/own"), " 401") })
}
