package applications_test

import "strings"

// Debian spreads DokuWiki over /usr, /etc and /var. Its makers ship one directory, in which only
// .htaccess files keep the pages private.
var dokuWiki = application{
	name: "dokuwiki",
	layout: `
tar -C /usr/share/dokuwiki --exclude ./inc/preload.php --anchored --exclude ./.htaccess -ch . | tar -x
cp .htaccess.dist .htaccess
cp -r /etc/dokuwiki conf
find conf -type l -delete
sed -i 's|/var/lib/dokuwiki/data|./data|' conf/dokuwiki.php
cp -r /var/lib/dokuwiki/data data
find . -type d -path '*/lang/*' ! -name en -prune -exec rm -r {} +` + allowUploads,
	serve: servePHP,
	life:  dokuWikiLife,
	differences: []difference{
		{`^GET /missing$`, factStatus, `404`, `302`, "a missing path goes to index.php, without a rule that says so"},
		hidden(`\.(ini|less|sql|sqlite3|xcf)|/versions`),
	},
}

var dokuWikiPlugin = map[string]string{
	"plugin.info.txt": "base honey\nname Honey\ndate 2026-01-0VERSION\n",
	"version.txt":     "VERSION",
	"action.php": `<?php
class action_plugin_honey extends DokuWiki_Action_Plugin {
	function register(Doku_Event_Handler $events) { $events->register_hook('TPL_ACT_RENDER', 'AFTER', $this, 'sign'); }
	function sign() { echo 'honey version VERSION'; }
}`,
}

func dokuWikiLife(v *visitor) {
	v.fetchSamples()
	installDokuWiki(v)

	v.page(get("/"), 302)
	v.page(get("/doku.php?id=start"), 200, "Permission Denied")
	v.page(post("/doku.php?id=start", form{"do": "login", "u": user, "p": "wrong"}), 403, "password was wrong")
	v.page(post("/doku.php?id=start", form{"do": "login", "u": user, "p": password}), 302)
	editor := v.page(get("/doku.php?id=secret&do=edit"), 200, "Logged in as")
	token := v.find(editor, `name="sectok" value="(\w+)"`)

	for _, text := range []string{"A first draft.", "The nectar is in the cellar."} {
		v.page(post("/doku.php?id=secret", form{"do": "save", "sectok": token, "wikitext": text}), 302)
		v.everywhere(get("/doku.php?id=secret"), 200, text)
	}
	v.page(get("/doku.php/secret?do=export_raw&id=secret"), 200, "nectar")

	// Each page has a picture, whose script goes on to do the pending jobs.
	search := get("/doku.php?do=search&id=start&q=nectar")
	v.page(get("/lib/exe/taskrunner.php?id=secret"), 200, "GIF89a")
	v.await("the index", func() bool { return strings.Contains(v.send(search).body, "cellar") })
	v.everywhere(search, 200, "cellar")

	for _, f := range uploads() {
		v.page(postFile("/lib/exe/ajax.php?call=mediaupload", form{"sectok": token}, "qqfile", f), 200, `"success":true`)
		v.download("/lib/exe/fetch.php?media="+f.name, f.content)
	}
	v.page(get("/lib/exe/fetch.php?media=slow.png").with("Range", "bytes=1-3"), 206, "PNG")

	for _, version := range []string{"1", "2"} {
		fields := form{"sectok": token, "overwrite": "1"}
		v.page(postFile("/doku.php?id=start&do=admin&page=extension", fields, "installfile", plugin(version, dokuWikiPlugin)), 302)
		v.everywhere(get("/doku.php?id=secret"), 200, "honey version "+version)
		v.download("/lib/plugins/honey/version.txt", []byte(version))
	}

	v.page(get("/doku.php?id=start&do=logout&sectok="+token), 302)
	v.everywhere(get("/doku.php?id=secret"), 200, "Permission Denied")
	v.page(get("/lib/exe/fetch.php?media=large.png"), 403)
	v.refused(403, "/data/pages/secret.txt", "/data/media/large.png", "/data/", "/data/missing", "/conf/users.auth.php",
		"/conf/local.php", "/inc/init.php", "/bin/indexer.php", "/vendor/autoload.php", "/VERSION",
		"//data/pages/secret.txt", "/lib/../data/pages/secret.txt", "/%64ata/pages/secret.txt")
	v.refused(404, "/missing.php", "/missing")
	v.refused(301, "/lib")
}

func installDokuWiki(v *visitor) {
	const closedToVisitors = "2"
	v.page(get("/install.php"), 200, `name="d[superuser]"`)
	v.page(post("/install.php", form{
		"submit": "1", "d[title]": "Honey", "d[acl]": "on", "d[policy]": closedToVisitors, "d[license]": "0",
		"d[superuser]": user, "d[fullname]": user, "d[email]": email, "d[password]": password, "d[confirm]": password,
	}), 200, "finished successfully")
}
