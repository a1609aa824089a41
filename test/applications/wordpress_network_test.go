package applications_test

// A network of sites in subdirectories. Apache gets the rules that WordPress prints, and the colony
// the lines that the manual prints.

import (
	"os"
	"regexp"
	"strings"
)

const optionsPage = "../../doc/guides/site-options.md"

var networkLines = regexp.MustCompile("(?s)A WordPress network in subdirectories[^`]*```\n(.*?)```")

var wordPressNetwork = application{
	name:   "wordpress-network",
	layout: wordPressLayout + allowUploads,
	serve:  serveNetwork,
	life:   networkLife,
}

func serveNetwork(w *world, apache, colony *side) {
	page, err := os.ReadFile(optionsPage)
	w.Must(err)
	lines := networkLines.FindSubmatch(page)
	if lines == nil {
		w.t.Fatalf("%s has no lines for a network", optionsPage)
	}
	w.startMariaDB(apache, colony)
	w.startApache(apache, apacheForPHP)
	w.addSite(colony, "--php", colony.root, "--user", webUser, "--caddy", string(lines[1]))
}

func networkLife(v *visitor) {
	first := blog{visitor: v}
	first.install()
	first.logIn()
	foundNetwork(first)
	v.forget()
	first.logIn()

	const newSite = "/wp-admin/network/site-new.php"
	page := v.page(get(newSite), 200, "Add New Site")
	v.page(post(newSite+"?action=add-site", form{
		"_wpnonce_add-blog": v.find(page, `name="_wpnonce_add-blog" value="(\w+)"`),
		"blog[domain]":      "shop", "blog[title]": "Shop", "blog[email]": email,
	}), 302)

	shop := blog{visitor: v, base: "/shop"}
	v.forget()
	v.everywhere(shop.get("/"), 200, "Shop")
	shop.logIn()
	v.refused(301, "/shop/wp-admin")
	v.page(shop.get("/wp-admin/edit.php?post_type=page"), 200, "Sample Page")
	v.page(shop.get("/sample-page/"), 200, "This is an example page")
	v.download("/shop/wp-includes/css/dashicons.css", v.read("wp-includes/css/dashicons.css"))
	raiseUploadLimit(v)
	shop.upload()

	// The network's administrator installs a plugin, and one site activates it.
	page = v.page(get("/wp-admin/network/plugin-install.php?tab=upload"), 200, "pluginzip")
	fields := form{"_wpnonce": first.nonce(page)}
	upload := postFile("/wp-admin/network/update.php?action=upload-plugin", fields, "pluginzip", plugin("1", wordPressPlugin))
	v.page(upload, 200, "Plugin installed successfully")
	page = v.page(shop.get("/wp-admin/plugins.php"), 200, "Honey")
	v.page(shop.follow(page, `plugins\.php\?action=activate&amp;plugin=honey`), 302)
	shop.hasPlugin("1")

	v.forget()
	v.page(shop.get("/no/such/page/"), 404, "Nothing here")
	v.refused(403, "/wp-content/plugins/akismet/readme.txt", "/shop/wp-content/plugins/akismet/readme.txt",
		"/shop/wp-content/plugins/akismet/akismet.php")
	shop.awaitJob()
}

// foundNetwork does what the page "Network Setup" says.
func foundNetwork(b blog) {
	const setup = "/wp-admin/network.php"
	page := b.page(get(setup), 200, "Network Title")
	fields := form{"_wpnonce": b.nonce(page), "sitename": "Hive", "email": email, "subdomain_install": "0"}
	page = b.page(post(setup, fields), 200, "Enabling the Network")

	settings := b.find(page, `(?s)id="network-wpconfig-rules"[^>]*>(.*?)</textarea>`)
	b.overwrite("wp-config.php", strings.Replace(string(b.read("wp-config.php")), "<?php", "<?php\n"+settings, 1))
	b.overwrite(".htaccess", b.find(page, `(?s)id="network-htaccess-rules"[^>]*>(.*?)</textarea>`))
}

// raiseUploadLimit lifts a network's own limit of 1,500 KB.
func raiseUploadLimit(v *visitor) {
	const settings = "/wp-admin/network/settings.php"
	page := v.page(get(settings), 200, "fileupload_maxk")
	fields := form{"_wpnonce": blog{visitor: v}.nonce(page), "fileupload_maxk": "65536", "upload_space_check_disabled": "1"}
	v.page(post(settings, fields), 302)
}
