package applications_test

// Debian spreads Roundcube over /usr, /etc and /var. Its makers ship one directory, in which
// rewrite rules keep the settings, logs and attachments private.
//
// Its SQLite is in WAL mode, which one machine at a time can use. Each request closes it again.
var roundcube = application{
	name: "roundcube",
	layout: `
tar -C /usr/share/roundcube --exclude less.min.js -ch . | tar -x
mkdir config logs temp
cp /etc/roundcube/{defaults.inc.php,mimetypes.php} config
cp /etc/roundcube/htaccess .htaccess
sed -i "s|'/var/lib/roundcube/'|dirname(__DIR__) . '/'|" bin/*.sh installer/index.php
sed -i "s|'/var/lib/roundcube/'|dirname(__DIR__, 2) . '/'|" program/include/iniset.php
find . -path '*/localization/*' -name '??_??*' ! -name 'en_US*' -prune -exec rm -r {} +` + allowUploads,
	serve: func(w *world, apache, colony *side) {
		w.startDovecot()
		servePHP(w, apache, colony)
	},
	life:        roundcubeLife,
	differences: []difference{hidden(`\.(diff|less)`)},
}

var letter = file{name: "letter.eml", content: []byte("From: anna@example.org\nSubject: Harvest\n\nThe nectar is in the cellar.\n")}

func roundcubeLife(v *visitor) {
	v.fetchSamples()
	installRoundcube(v)

	// Each side has a mailbox of its own.
	page := v.page(get("/"), 200, "rcmloginuser")
	fields := form{"_action": "login", "_user": v.name, "_pass": password, "_token": v.find(page, `name="_token" value="(\w+)"`)}
	v.page(post("/?_task=login", fields), 302)
	page = v.page(get("/?_task=mail"), 200, "messagelist")
	token := v.find(page, `"request_token":"(\w+)"`)

	v.page(postFile("/?_task=mail&_action=import&_mbox=INBOX&_remote=1", form{"_token": token}, "_file[]", letter), 200, "imported")
	v.everywhere(get("/?_task=mail&_action=list&_mbox=INBOX&_remote=1"), 200, "Harvest")
	read := get("/?_task=mail&_action=show&_mbox=INBOX&_uid=1")
	v.everywhere(read, 200, "cellar")

	// An attachment waits in temp until its mail is sent.
	started := v.send(get("/?_task=mail&_action=compose"))
	draft := "/?_task=mail&_id=" + v.find(started.Header.Get("Location"), `_id=(\w+)`)
	v.page(get(draft+"&_action=compose"), 200, "composebody")
	for _, f := range uploads() {
		said := v.page(postFile(draft+"&_action=upload&_remote=1", form{"_token": token}, "_attachments[]", f), 200, f.name)
		v.download(draft+"&_action=display-attachment&_file="+v.find(said, `(rcmfile\w+)`), f.content)
	}
	attachment := v.find(v.administer("ls temp/RCMTEMPattmnt*"), `(\S+)`)

	for _, script := range []string{"gc.sh", "cleandb.sh", "updatedb.sh --package=roundcube --dir=SQL"} {
		v.administer(v.phpCommand() + " bin/" + script)
	}
	v.everywhere(read, 200, "cellar")

	v.page(get("/?_task=logout&_token="+token), 200, "rcmloginuser")
	v.everywhere(read, 200, "rcmloginuser")
	v.administer("echo private >logs/errors.log")
	v.refused(403, "/"+attachment, "/logs/errors.log", "/config/config.inc.php", "/config/roundcube.db", "/bin/gc.sh",
		"/SQL/sqlite.initial.sql", "/program/include/iniset.php", "/composer.json", "/skins/elastic/meta.json", "/plugins/jqueryui/")
}

func installRoundcube(v *visitor) {
	v.page(get("/installer/"), 200, "Checking PHP version")
	v.page(get("/installer/index.php?_step=2"), 200, "General configuration")
	v.page(post("/installer/index.php", form{
		"_step": "2", "submit": "1", "_dbtype": "sqlite", "_dbname": v.root + "/config/roundcube.db",
		"_imap_host": v.imapAddress(), "_auto_create_user": "1", "_temp_dir": v.root + "/temp/", "_log_dir": v.root + "/logs/",
	}), 200, "saved successfully")
	v.page(get("/installer/index.php?_step=3"), 200, "DB Schema")
	// By default it renews a cookie every five minutes of the clock, which only one side might see.
	v.administer(`echo "\$config['session_lifetime'] = 10000000;" >>config/config.inc.php`)
	v.forget()
	v.page(get("/installer/index.php?_step=1"), 200, "The installer is disabled")
}
