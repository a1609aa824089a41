package applications_test

import (
	"fmt"
	"strings"
	"time"
)

// The layout has one language, one skin and no extension. Debian's own settings name directories
// in /var. It gets MariaDB: with SQLite it keeps its sessions in WAL mode, and machines would wait
// for each other.
var mediaWiki = application{
	name: "mediawiki",
	layout: `
tar -C /usr/share/mediawiki --anchored --exclude './extensions*' --exclude ./LocalSettings.php --exclude ./config \
	--exclude ./skins/Vector --exclude ./skins/MinervaNeue --exclude ./skins/Timeless -ch . | tar -x
find . -path '*/i18n/*' -name '*.json' ! -name en.json -delete
find languages/messages -name 'Messages*.php' ! -name MessagesEn.php -delete
echo '<?php' >includes/PlatformSettings.php
echo '<?php echo "it ran";' >images/planted.php` + allowUploads,
	serve: servePHPWithMariaDB,
	life:  mediaWikiLife,
	differences: []difference{
		{`planted\.php`, factStatus, `200`, `403`, "the gateway follows php_flag engine off, and Apache only with mod_php"},
		hidden(`\.(less|md|mustache|peg|regexp|xcf|yaml)|/(COPYING|LICENSE|README)|/(codex-icons|composer|phpCharToUpper)\.json`),
	},
}

// As in Debian, each machine has its own cache of messages.
const mediaWikiSettings = `
$wgCacheDirectory = sys_get_temp_dir() . '/mediawiki';
$wgLocalisationCacheConf['store'] = 'array';
$wgGroupPermissions['*']['read'] = false;
$wgCookiePrefix = 'honey';
$wgEnableUploads = true;
$wgUseImageResize = false;
$wgJobRunRate = 0;
`

func mediaWikiLife(v *visitor) {
	v.fetchSamples()
	installMediaWiki(v)

	logInToMediaWiki(v)
	page := v.page(get("/api.php?action=query&meta=tokens&format=json"), 200, "csrftoken")
	token := v.find(page, `"csrftoken":"(\w+)`) + `+\`
	edit := func(title, text string) {
		fields := form{"action": "edit", "format": "json", "title": title, "text": text, "token": token}
		v.page(post("/api.php", fields), 200, `"result":"Success"`)
	}

	edit("Secret", "The nectar is in the cellar. {{Shelf}}")
	v.everywhere(get("/index.php?title=Secret"), 200, "cellar")
	v.page(get("/rest.php/v1/page/Secret"), 200, "cellar")
	v.page(get("/load.php?modules=mediawiki.base&only=scripts&lang=en"), 200, "mw.loader")

	// A job brings the pages that use a template into its category.
	edit("Template:Shelf", "[[Category:Hive]]")
	v.administer(v.phpCommand() + " maintenance/runJobs.php")
	v.everywhere(get("/api.php?action=query&list=categorymembers&cmtitle=Category:Hive&format=json"), 200, "Secret")

	for _, f := range uploads() {
		fields := form{"action": "upload", "format": "json", "filename": f.name, "token": token}
		said := v.page(postFile("/api.php", fields, "file", f), 200, `"result":"Success"`)
		v.download(v.find(said, `"url":"https://[^/]+([^"]+)"`), f.content)
	}

	v.administer(v.phpCommand() + " maintenance/update.php --quick")
	v.forget() // the update has ended all sessions
	logInToMediaWiki(v)
	v.everywhere(get("/index.php?title=Secret"), 200, "cellar")

	v.forget()
	v.everywhere(get("/index.php?title=Secret"), 200, "Login required")
	v.refused(403, "/includes/Setup.php", "/maintenance/update.php", "/vendor/autoload.php",
		"/languages/i18n/en.json")
	v.refused(200, "/images/planted.php")
}

func logInToMediaWiki(v *visitor) {
	const login = "/index.php?title=Special:UserLogin"
	v.page(get("/"), 200, "Login required")
	page := v.page(get(login), 200, "wpLoginToken")
	v.page(post(login, form{
		"wpName": user, "wpPassword": password, "authAction": "login", "wploginattempt": "1",
		"wpLoginToken": v.find(page, `name="wpLoginToken"[^>]* value="([^"]+)"`),
	}), 302)
}

// installMediaWiki stays on one machine. The installer ties its session to its directory, and the
// machines of a test have their mounts at different paths.
func installMediaWiki(v *visitor) {
	all := v.machines
	v.machines = all[:1]
	at := func(page string) string { return "/mw-config/index.php?page=" + page }
	v.page(get(at("Language")), 200, "LanguageRequestTime")
	v.page(post(at("Language"), form{"LanguageRequestTime": fmt.Sprint(time.Now().Unix()), "uselang": "en", "ContLang": "en"}), 302)
	v.page(get(at("ExistingWiki")), 302)
	v.page(get(at("Welcome")), 200, "You can install MediaWiki")
	v.page(post(at("Welcome"), nil), 302)
	v.page(post(at("DBConnect"), form{
		"DBType": "mysql", "mysql_wgDBserver": "localhost:" + v.mariaDBSocket(), "mysql_wgDBname": v.name,
		"mysql_wgDBprefix": "", "mysql__InstallUser": user, "mysql__InstallPassword": password,
	}), 302)
	v.page(get(at("Upgrade")), 302)
	v.page(post(at("DBSettings"), form{"mysql__SameAccount": "1"}), 302)
	v.page(post(at("Name"), form{
		"config_wgSitename": "Honey", "config__NamespaceType": "site-name", "config__SkipOptional": "skip",
		"config__AdminName": user, "config__AdminPassword": password, "config__AdminPasswordConfirm": password,
	}), 302)
	v.page(get(at("Options")), 302)
	v.page(post(at("Install"), nil), 200, "Creating main page")
	v.page(post(at("Install"), nil), 302)
	settings := v.page(get("/mw-config/index.php?localsettings=1"), 200, `$wgServer = "https://`+v.host)
	v.machines = all

	v.administer(strings.Join([]string{"cat >settings.new <<'PHP'", settings, mediaWikiSettings, "PHP", "mv settings.new LocalSettings.php"}, "\n"))
}
