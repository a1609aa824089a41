package applications_test

import (
	"encoding/json"
	"fmt"
	"strings"
)

// wordPressLayout makes of Debian's package a directory like that of wordpress.org, without the
// editor's scripts. The installer copies the sample's settings. A start of the scheduled jobs that
// is lost is repeated after ten seconds instead of a minute.
const wordPressLayout = `
tar -C /usr/share/wordpress --anchored --exclude ./wp-config.php --exclude ./.htaccess \
	--exclude ./wp-includes/js/dist --exclude ./wp-includes/js/tinymce -ch . | tar -x
sed -i "1a const WP_HTTP_BLOCK_EXTERNAL = true, AUTOMATIC_UPDATER_DISABLED = true, \
	WP_ALLOW_MULTISITE = true, WP_CRON_LOCK_TIMEOUT = 10, WP_DEFAULT_THEME = 'twentytwentyone';" wp-config-sample.php
`

var wordPress = application{
	name:        "wordpress",
	layout:      wordPressLayout + allowUploads,
	serve:       servePHPWithMariaDB,
	life:        func(v *visitor) { blog{visitor: v}.life() },
	differences: wordPressDifferences,
}

var wordPressInBlog = application{
	name:        "wordpress-blog",
	layout:      allowUploads + "echo front >index.html; mkdir blog; cd blog" + wordPressLayout,
	serve:       servePHPWithMariaDB,
	life:        func(v *visitor) { blog{visitor: v, base: "/blog"}.life() },
	differences: wordPressDifferences,
}

const plainPermalinks = `value="/%postname%/"`

var wordPressDifferences = []difference{
	{`options-permalink`, "has " + plainPermalinks, `true`, `false`,
		"WordPress 6.1 offers permalinks without /index.php only under servers that it knows; typed ones work"},
	{`/(uploads|wp-includes)/$`, factStatus, `403`, `404`, "a directory without an index goes to index.php"},
	{`/missing\.php$`, `Content-Type|title|has .*`, `.*`, `.*`, "a missing script gets the gateway's 404 page"},
	hidden(`\.(crt|scss)|/wlwmanifest\.xml|/(composer|package|package-lock)\.json`),
}

// The plugin's job has no time to wait for. A scheduled post takes the same way, a minute later.
var wordPressPlugin = map[string]string{
	"version.txt": "VERSION",
	"honey.php": `<?php
/*
 * Plugin Name: Honey
 * Version: VERSION
 */
add_action('wp_footer', function () { echo 'honey version VERSION'; });
register_activation_hook(__FILE__, fn () => wp_schedule_single_event(time(), 'honey_job'));
add_action('honey_job', fn () => wp_insert_post([
	'post_title' => 'Scheduled', 'post_status' => 'publish', 'post_author' => 1,
	'post_content' => function_exists('curl_init') ? 'done with curl' : 'done without curl',
]));`,
}

// blog is a WordPress below a path.
type blog struct {
	*visitor
	base string
}

func (b blog) life() {
	b.fetchSamples()
	b.install()
	b.logIn()
	b.choosePermalinks()
	b.publish()
	b.upload()
	b.installPlugin()
	b.updatePlugin()
	b.beStranger()
	b.awaitJob()
}

func (b blog) get(path string) request { return get(b.base + path) }

func (b blog) post(path string, fields form) request { return post(b.base+path, fields) }

// nonce returns the token of a page's form.
func (b blog) nonce(page string) string { return b.find(page, `name="_wpnonce" value="(\w+)"`) }

func (b blog) install() {
	b.page(b.get("/"), 302)
	b.page(b.post("/wp-admin/setup-config.php?step=2", form{
		"dbname": b.name, "uname": user, "pwd": password, "dbhost": "localhost:" + b.mariaDBSocket(),
		"prefix": "wp_", "noapi": "1",
	}), 200, "Run the installation")
	b.page(b.post("/wp-admin/install.php?step=2", form{
		"weblog_title": "Honey", "user_name": user, "admin_email": email,
		"admin_password": password, "admin_password2": password,
	}), 200, "Success")
	b.everywhere(b.get("/"), 200, "Hello world!")
}

func (b blog) logIn() {
	b.page(b.get("/wp-admin/"), 302)
	b.page(b.get("/wp-login.php"), 200, "loginform")
	b.page(b.post("/wp-login.php", form{"log": user, "pwd": "wrong"}), 200, "login_error")
	b.page(b.post("/wp-login.php", form{"log": user, "pwd": password}), 302)
	b.everywhere(b.get("/wp-admin/"), 200, "Dashboard")
}

// choosePermalinks makes WordPress write its .htaccess under Apache.
func (b blog) choosePermalinks() {
	const path = "/wp-admin/options-permalink.php"
	settings := b.page(b.get(path), 200, plainPermalinks)
	b.page(b.post(path, form{"_wpnonce": b.nonce(settings), "selection": "custom", "permalink_structure": "/%postname%/"}), 302)
	b.page(b.get(path), 200, "Permalink Settings")
	b.everywhere(b.get("/hello-world/"), 200, "Welcome to WordPress")
	b.page(b.get("/hello-world"), 301)
	b.page(b.get("/?p=1"), 301)
	b.page(b.get("/feed/"), 200, "<rss")
	b.page(b.get("/no/such/page/"), 404, "Nothing here")
}

func (b blog) apiNonce() string {
	return b.page(b.get("/wp-admin/admin-ajax.php?action=rest-nonce"), 200)
}

func (b blog) publish() {
	nonce := b.apiNonce()
	for _, status := range []string{"publish", "private"} {
		fields := form{"title": status, "status": status, "content": "nectar-" + status}
		b.page(b.post("/wp-json/wp/v2/posts", fields).with("X-WP-Nonce", nonce), 201, "nectar-"+status)
		b.everywhere(b.get("/"+status+"/"), 200, "nectar-"+status)
	}
}

func (b blog) upload() {
	nonce := b.apiNonce()
	for _, f := range uploads() {
		said := b.page(postFile(b.base+"/wp-json/wp/v2/media", nil, "file", f).with("X-WP-Nonce", nonce), 201, f.name)
		var made struct {
			URL string `json:"source_url"`
		}
		b.Must(json.Unmarshal([]byte(said), &made))
		b.download(strings.TrimPrefix(made.URL, "https://"+b.host), f.content)
	}
}

// sendPlugin returns the page that follows the upload.
func (b blog) sendPlugin(version, mark string) string {
	page := b.page(b.get("/wp-admin/plugin-install.php?tab=upload"), 200, "pluginzip")
	fields := form{"_wpnonce": b.nonce(page)}
	path := b.base + "/wp-admin/update.php?action=upload-plugin"
	return b.page(postFile(path, fields, "pluginzip", plugin(version, wordPressPlugin)), 200, mark)
}

// follow asks for the link in a page of wp-admin that a pattern finds.
func (b blog) follow(page, pattern string) request {
	return b.get("/wp-admin/" + b.find(page, fmt.Sprintf(`href="[^"]*?(%s[^"]*)"`, pattern)))
}

func (b blog) hasPlugin(version string) {
	b.everywhere(b.get("/"), 200, "honey version "+version)
	b.download(b.base+"/wp-content/plugins/honey/version.txt", []byte(version))
}

func (b blog) installPlugin() {
	installed := b.sendPlugin("1", "Plugin installed successfully")
	b.page(b.follow(installed, `plugins\.php\?action=activate`), 302)
	b.hasPlugin("1")
}

// awaitJob only reads pages. WordPress then calls wp-cron.php over HTTPS, and hangs up at once.
func (b blog) awaitJob() {
	feed := b.get("/feed/")
	b.await("wp-cron.php to run", func() bool { return strings.Contains(b.send(feed).body, "Scheduled") })
	b.everywhere(feed, 200, "done without curl")
}

func (b blog) updatePlugin() {
	question := b.sendPlugin("2", "Replace current with uploaded")
	b.page(b.follow(question, `update\.php\?action=upload-plugin&amp;package`), 200, "Plugin updated successfully")
	b.hasPlugin("2")
}

func (b blog) beStranger() {
	b.forget()
	b.everywhere(b.get("/private/"), 404, "Nothing here")
	b.page(b.get("/publish/"), 200, "nectar-publish")
	b.page(b.get("/wp-json/wp/v2/users/me"), 401)
	b.download(b.base+"/wp-config.php", nil)
	akismet := b.base + "/wp-content/plugins/akismet/"
	b.refused(403, akismet+"akismet.php", akismet+"readme.txt")
	b.download(akismet+"_inc/akismet.css", b.read(akismet+"_inc/akismet.css"))
	b.refused(301, b.base+"/wp-admin")
	b.page(b.get("/wp-content/uploads/missing.png"), 404, "Nothing here")
	b.page(b.get("/missing.php"), 404, "Nothing here")
	b.refused(403, b.base+"/wp-content/uploads/", b.base+"/wp-includes/")
}
