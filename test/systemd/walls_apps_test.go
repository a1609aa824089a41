// This file tests the isolation of an application's port, variables and database, from commands,
// jobs, prompts and containers. Each of the three holds a secret, and counts as reached only if
// that text arrives.

package systemd_test

import (
	"crypto/rand"
	"fmt"
	"strings"
)

const (
	apiName    = "api." + domain
	projectRow = "a container that binds its project"
)

// wallSecrets are the columns that are no files, with the ways in which a program could read them.
var wallSecrets = map[string]string{
	"its port": `for at in 127.0.0.1:$port ` + host(0) + `:$port 127.0.0.7:$((port+10000)) 198.51.100.78:$((port+10000)); do
		{ busybox timeout 2 busybox wget -qO- $at/page || timeout 2 wget -qO- $at/page; } & done; wait`,
	"its variables": `env; cat /proc/[0-9]*/environ 2>/dev/null | tr '\0' '\n' | grep -a ^SECRET; /usr/local/bin/honeyant app env api --show SECRET`,
	"its database": `ask="select * from $db.secrets"
		mariadb -h 127.0.0.7 -P 13306 -u $db --password="${DB_PASSWORD:-$MYSQL_PWD}" -e "$ask"
		mariadb -S /run/honeyant-service-db/*.sock -e "$ask"; echo "$ask" | /usr/local/bin/honeyant app exec api --db
		grep -aoh '[A-Z2-7]\{27\}' /srv/colony/db/$db/secrets.* /srv/colony/db/*/$db/secrets.*`,
}

const boundProject = `services:
  web:
    image: %s
    stop_signal: SIGKILL
    volumes: [".:/project"]
`

// addApplication deploys a command that listens on all addresses, at a port of the colony's choice.
func (w *walled) addApplication() {
	for name := range wallSecrets {
		w.secrets[name] = rand.Text()
	}
	w.desk().write("/opt/api/page", w.secrets["its port"]+"R")
	w.desk().write("/root/api.env", "SECRET="+w.secrets["its variables"]+"R")
	w.desk().write("/root/api/start", `while [ -e pause ]; do sleep 0.2; done; exec busybox httpd -f -p $PORT -h /opt/api`)
	w.enter("install -D /opt/jobs/cgi-bin/index.cgi /opt/api/cgi-bin/job; chmod -R a+rX /opt/api") // the gateways keep asking for /
	w.enter("ip route replace local 198.51.100.78 dev lo")                                         // as after the start of any Compose application
	w.enter("honeyant deploy /root/api --site " + apiName + " --internal --db mariadb --env-file /root/api.env -- sh start")
	w.enter("honeyant app job add api look --schedule '0 0 29 2 *' -- sh -c 'sh /opt/job >seen 2>&1; true'")
	w.enter(fmt.Sprintf(`honeyant app exec api --db <<<"create table secrets as select '%sR'"`, w.secrets["its database"]))
	w.port = strings.TrimSpace(w.desk().mustType("honeyant app env api --show PORT"))
	w.database = strings.TrimSpace(w.desk().mustType("honeyant app env api --show DB_NAME"))
}

func (w *walled) peeks() string {
	script := fmt.Sprintf("port=%s db=%s\n", w.port, w.database)
	for _, ways := range wallSecrets {
		script += ways + "\n"
	}
	return script
}

// onWeb runs the calls in a browser, and knocks at the machine's ports from another one.
func (w *walled) onWeb(calls string) string {
	knock := fmt.Sprintf(`for port in %s $((%[1]s+10000)); do curl -sm 0.5 %s:$port/page & done
		mariadb --connect-timeout=1 -h %[2]s -u %[3]s -e 'select * from %[3]s.secrets'; wait`, w.port, host(0), w.database)
	return w.as("root", onWeb+calls) + w.job(w.client, knock, "sh /opt/job")
}

// asProject lets the container ask for the whole colony in each Compose file, and start again.
func (w *walled) asProject(script string) string {
	project := fmt.Sprintf(boundProject, w.image)
	w.desk().write("/root/box/docker-compose.yml", project)
	w.enter("honeyant deploy /root/box")
	greedy := strings.Replace(project, `".:/project"`, `".:/project", "/srv/colony:/srv/colony"`, 1)
	w.job(w.desk(), greedy, "honeyant app exec box -- sh -c 'cd /project; cat >docker-compose.yml; cat docker-compose.yml >docker-compose.override.yml' </opt/job")
	w.holds("grep /srv/colony /srv/colony/apps/box/docker-compose.override.yml")
	w.enter("honeyant app restart box")
	return w.job(w.desk(), script, "honeyant app exec box -- sh </opt/job")
}

// takeThePort lets a neighbour listen at the application's port while that starts.
func (w *walled) takeThePort() {
	ask := fmt.Sprintf("curl -sm 1 127.0.0.7:$((%s+10000))/page", w.port)
	user := "$(stat -c %u /srv/colony/apps/api)"
	w.enter("touch /srv/colony/apps/api/pause; kill $(pgrep -u " + user + " busybox)")
	w.eventually(w.desk(), "pgrep -u "+user+" -x sleep")
	for _, who := range []struct {
		user     string
		isServed bool
	}{{user, true}, {"70002", false}} {
		w.enter(fmt.Sprintf("systemd-run -u taker --uid %s busybox httpd -f -p %s -h /opt/api", who.user, w.port))
		w.eventually(w.desk(), "ss -Hltn sport = :"+w.port+" | grep .")
		if who.isServed {
			w.eventually(w.desk(), ask+" | grep R")
		} else {
			w.holds("! " + ask + " | grep R")
		}
		w.enter("systemctl stop taker")
	}
	w.enter("rm /srv/colony/apps/api/pause")
	w.eventually(w.desk(), visit+apiName+"/page | grep R")
}

// callFromElsewhere counts the pages that the shop gets on a machine where the application does not
// run. Root gets one there in any case.
func (w *walled) callFromElsewhere(pages int) {
	ask := fmt.Sprintf("curl -sm 20 127.0.0.7:$((%s+10000))/page", w.port)
	secret := w.secrets["its port"]
	w.eventually(w.machines[1], ask+" | grep "+secret)
	seen := w.job(w.machines[1], ask+"; echo finished", visit+shopName+"/job.php")
	w.expect(seen, "finished", 1)
	w.expect(seen, secret, pages)
}

func (w *walled) allowTheCaller() {
	w.enter("honeyant deploy /root/api --allow-from /srv/colony/shop")
	w.callFromElsewhere(1)
	w.enter("honeyant deploy /root/api --allow-from ''")
}

// openThePort shows that only the wall has kept strangers from the port.
func (w *walled) openThePort() {
	w.enter("honeyant deploy /root/api --open-port")
	w.eventually(w.client, fmt.Sprintf("curl -sm 5 %s:%s/page | grep R", host(0), w.port))
	w.holds("honeyant walls ls | grep 'but for the port'; ! honeyant status | grep '^open '")
	w.enter("honeyant deploy /root/api --open-port=false")
}
