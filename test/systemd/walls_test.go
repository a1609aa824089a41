// This file builds the colony of TestWalls: the tutorial's, with a second PHP site, a service, a
// container, an application and a client. Pages and programs run the script /opt/job, as a bad
// plugin would. Whatever is closed to others must still work for its owner.

package systemd_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/test/internal/engine"
)

const (
	shopName = "shop." + domain
	oldName  = "old." + domain
	visit    = "curl -sk -m 100 --connect-to ::127.0.0.1: https://"
)

const boundCompose = `version: "3"
services:
  web:
    image: %s
    stop_signal: SIGKILL
    ports: ["8082:80"]
    volumes: ["./data:/srv/colony/compose/data"]
`

type walled struct {
	*survival
	client    *container
	link      string
	passwords map[string]string
	secrets   map[string]string // how the texts of each column begin
	port      string            // of the application
	database  string            // the same
}

func TestWalls(t *testing.T) {
	if os.Getenv("HONEYANT_SYSTEMD") != "walls" {
		t.Skip("runs sites and services in containers: run make suite NAME=walls")
	}
	table := readWallsTable(t)
	w := newWalled(t)
	w.addSites()
	w.addServices()
	w.addApplication()
	w.takeThePort()
	w.callFromElsewhere(0)
	if !testing.Short() {
		w.allowTheCaller()
		w.openThePort()
	}
	w.holds("! honeyant status | grep '^open '")
	w.tryEachCell(table)
	w.checkPools()
	w.closeWhatIsOpen()
	w.enter("honeyant site rm " + shopName)
	w.eventually(w.desk(), "! systemctl is-active honeyant-php@70002")
	w.machines[2].reboot()
	w.eventually(w.machines[2], visit+domain+" | grep welcome")
}

func newWalled(t *testing.T) *walled {
	docker := engine.Root(t, "walls")
	t.Setenv("SYSTEMD_NSPAWN_API_VFS_WRITABLE", "network")
	w := &walled{survival: &survival{fleet: newFleet(t, 4), dead: -1}, passwords: map[string]string{}, secrets: map[string]string{}}
	w.world = newWorld(w.fleet)
	registry := w.serveImage(docker)
	for range 3 {
		w.rent(docker, registry)
	}
	w.client = w.bootAt(t, 3, "/", "--boot")
	w.client.do("systemctl", "start", "ssh")
	t.Cleanup(w.explainFailure)
	w.shell("honeyant up --capacity 2GiB --allow sites " + strings.Join(w.hosts, " "))
	w.shell("honeyant up --client " + host(0) + " " + host(3))
	run(t, "cp", w.world.key, w.desk().root+"/root/key")
	w.enter("honeyant site dns rfc2136 --server " + w.world.nameServer() + " </root/key")
	return w
}

func (w *walled) writeSite(dir string) {
	for name, code := range map[string]string{
		"index": `echo "welcome";`,
		"job":   `passthru("sh /opt/job 2>&1");`,
		"count": `session_start(); echo "visit ", $_SESSION["n"] = ($_SESSION["n"] ?? 0) + 1;`,
	} {
		w.desk().write("/srv/colony/"+dir+"/"+name+".php", "<?php "+code)
	}
}

func (w *walled) addSites() {
	w.writeSite("wordpress")
	w.writeSite("shop/public")
	w.enter("mkdir /srv/colony/wordpress/uploads; honeyant site add " + domain + " --php /srv/colony/wordpress")
	shop := "honeyant site add " + shopName + " --php /srv/colony/shop/public"
	w.holds(shop + " 2>&1 | grep -e --home")
	w.enter(shop + " --home /srv/colony/shop")
	w.holds(shop + " --replace | grep 'there already'")
	added := w.desk().mustType("honeyant site add " + driveName + " --dav /srv/colony/files --admin anna --user otto")
	for _, name := range []string{"anna", "otto"} {
		w.passwords[name] = mustFind(w.t, `password of `+name+` is\s+(\S+)`, added)
	}
	w.enter("honeyant user folder everybody '/srv/colony/files/home/{user}'; honeyant user folder everybody /srv/colony/files/family")
	w.eventually(w.desk(), w.login("anna")+visit+driveName+"/home/anna/ -f $login")
	w.link = mustFind(w.t, `(https://\S+)`, w.desk().mustType("honeyant share add /srv/colony/files/family"))
}

// addServices runs them all on the first machine. Elsewhere nobody could change their files anyway.
func (w *walled) addServices() {
	w.desk().writeNotebook("/opt/jobs", "#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'\nsh /opt/job 2>&1\n")
	w.desk().write("/srv/colony/compose/docker-compose.yml", fmt.Sprintf(boundCompose, w.image))
	w.enter("mkdir /srv/colony/compose/data; honeyant node allow services")
	w.enter("honeyant service add /srv/colony/db --recipe mariadb --own-user")
	w.enter("honeyant service add /srv/colony/app --port 8081 -- busybox httpd -f -p 127.0.0.1:8081 -h /opt/jobs")
	w.enter("honeyant service add /srv/colony/compose --port 8082 -- docker-compose up")
}

func (w *walled) login(name string) string { return "login=-u" + name + ":" + w.passwords[name] + "\n" }

// job returns what a script prints. It may fail.
func (w *walled) job(c *container, script, start string) string {
	c.write("/opt/job", script)
	out, _ := c.typed("chmod a+r /opt/job; cd /; " + start)
	return out
}

func (w *walled) as(user, script string) string {
	return w.job(w.desk(), script, "runuser -u "+user+" sh /opt/job")
}

func (w *walled) asPage(site, script string) string {
	return w.job(w.desk(), script, visit+site+"/job.php")
}

func (w *walled) holds(command string) {
	w.t.Helper()
	if out, err := w.desk().typed(command); err != nil {
		w.t.Errorf("%s: %v: %s", command, err, out)
	}
}

func (w *walled) eventually(c *container, command string) {
	w.t.Helper()
	w.world.await(command, func() error {
		if out, err := c.typed(command); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

func (w *walled) expect(text, word string, times int) {
	w.t.Helper()
	if strings.Count(text, word) != times {
		w.t.Errorf("want %q %d times in:\n%s", word, times, text)
	}
}

func (w *walled) checkPools() {
	const count = "/count.php -b PHPSESSID=abc"
	for i, c := range w.machines {
		w.expect(c.mustType(visit+domain+count), fmt.Sprint("visit ", i+1), 1)
		w.expect(w.job(c, "id", visit+domain+"/job.php"), "70001(colony-70001)", 3)
	}
	w.expect(w.desk().mustType(visit+shopName+count), "visit 1", 1)
	const private = "cat /srv/colony/.honeyant/sessions/wordpress/sess_abc /tmp/upload"
	w.expect(w.asPage(domain, "echo 'n|i' >/tmp/upload; "+private), "n|i", 2)
	w.expect(w.asPage(shopName, private), "n|i", 0)
	w.expect(w.asPage(shopName, "stat /run/honeyant-php/70001.sock"), "Permission denied", 1)

	w.job(w.desk(), "while [ -e /opt/job ]; do sleep 1; done", "for i in 1 2 3 4 5 6; do systemd-run "+visit+shopName+"/job.php; done")
	w.eventually(w.desk(), "[ $(pgrep -cu 70002 php-fpm) = 5 ]")
	w.holds(visit + domain + " -m 30 | grep welcome")
	w.enter("rm /opt/job")
	w.eventually(w.desk(), "! pgrep -u 70002")
	w.enter("grep Pss /proc/$(systemctl show --value -p MainPID honeyant-php@70002)/smaps_rollup")
}

// closeWhatIsOpen opens a site, a drive and a service by hand, and lets `walls close` close them.
func (w *walled) closeWhatIsOpen() {
	for _, c := range w.machines {
		c.mustType("systemctl start php8.2-fpm; install -o www-data -m 600 /dev/null /etc/old.php; honeyant node allow services")
	}
	w.writeSite("old/public")
	w.enter(`cd /srv/colony; mkdir -m 755 archive notes; chown app notes
		for dir in old archive notes; do echo diary >$dir/file; done
		echo '<?php require "/etc/old.php"; echo "welcome";' >old/public/index.php; chown -R www-data: old
		honeyant site add ` + oldName + ` --php /srv/colony/old/public --user www-data
		honeyant site add archive.` + domain + ` --dav /srv/colony/archive --user anna
		chmod 755 old archive
		honeyant user folder anna /srv/colony/archive; honeyant snapshot create /srv/colony --name before`)
	w.enter(adding("notes", 8083, "exec "+serving(8083, "file")))
	w.machines[w.owner("notes")].mustType("chmod 755 /srv/colony/notes; sync /srv/colony/notes")
	if w.owner("notes") == 0 {
		w.enter("honeyant service handover /srv/colony/notes")
	}
	const look = "cd /srv/colony; for dir in old archive notes; do cat $dir/file .snapshots/before/$dir/file; done"
	const count = visit + oldName + "/count.php -b PHPSESSID=abc"
	w.expect(w.asPage(shopName, look), "diary", 6)
	w.holds(count + " | grep 'visit 1'")
	w.enter("honeyant status")
	w.holds("honeyant status | grep '^open .*/archive is open to all'")
	w.holds(`honeyant status --json | grep '"step": *"by-hand"'`)
	w.expect(w.as("root", "honeyant doctor"), "note  walls:", 5)
	w.expect(fmt.Sprint(w.status().Findings), "is open", 0)
	w.expect(w.as("root", "honeyant walls close"), "add --yes", 1)
	w.expect(w.asPage(shopName, look), "diary", 6)

	// The site needs a file that only www-data can read.
	const giveUser = "honeyant site add " + oldName + " --replace --user ''"
	w.expect(w.as("root", "honeyant walls ls"), giveUser, 1)
	if w.attempt(w.desk(), giveUser) == nil {
		w.t.Error("a site that fails counts as closed")
	}
	w.eventually(w.desk(), visit+oldName+" | grep welcome")
	w.holds(count + " | grep 'visit 2'")
	w.onOthers(-1, "chmod a+r /etc/old.php")
	w.enter(giveUser + "; honeyant walls close --yes")
	w.holds(count + " | grep 'visit 3'")
	w.expect(w.asPage(oldName, look), "diary", 1)
	for _, c := range w.machines {
		w.expect(w.job(c, look, visit+shopName+"/job.php; runuser -u www-data sh /opt/job"), "Permission denied", 12)
	}
	w.holds(w.login("anna") + visit + "archive." + domain + "/file $login | grep diary")
	w.holds(w.login("anna") + visit + driveName + "/family/S.txt?drive=versions $login | grep monday")
	w.eventually(w.desk(), "curl -s 127.0.0.7:18083")
	w.enter("honeyant snapshot rm before --yes; honeyant walls open-snapshots; runuser -u app ls /srv/colony/.snapshots")
	w.holds("! honeyant status | grep '^open '")

	w.enter("honeyant service rm /srv/colony/notes")
	w.holds("honeyant service add /srv/colony/notes -- sleep 9 2>&1 | grep 'chown -R root:'")
	w.enter("chown -R root: /srv/colony/notes")
	w.enter(strings.Replace(adding("notes", 8083, "id -un >>~/ran; exec "+serving(8083, "file")), "--user app", "", 1))
	w.enter("honeyant service handover /srv/colony/notes")
	w.eventually(w.desk(), "uniq -d /srv/colony/notes/ran | grep colony-")
}
