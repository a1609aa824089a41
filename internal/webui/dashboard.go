// This file has the status page that `honeyant dashboard` and the gateway serve.

package webui

import (
	"embed"
	"slices"
	"strings"
	"sync"
	"time"
)

//go:embed page.html page.css *.js
var files embed.FS

// Page fetches the daemon's answers from addresses beside its own, named after their methods.
var Page = sync.OnceValue(func() string {
	return strings.NewReplacer(
		"<style>", "<style>\n"+read("page.css"),
		"<script>", "<script>\n"+read("text.js", "charts.js", "colony.js", "storage.js", "links.js", "apps.js", "commands.js", "overview.js", "poll.js"),
	).Replace(read("page.html"))
})

func read(names ...string) (all string) {
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			panic(err)
		}
		all += string(text)
	}
	return all
}

// Deadline ends a question to the daemon. Without a quorum, the status waits 3 s for the leader,
// 2 s for the other machines and 1 s for the exports.
const Deadline = 8 * time.Second

// Methods lists what the page asks the daemon. None of them changes anything or recalls a lease.
func Methods() []string {
	return []string{"status", "worker.ls", "snapshot.ls", "alerts.ls", "days", "colony.contents", "colony.exports", "colony.trips", "colony.volumes",
		"colony.folders", "colony.events"}
}

// Shows reports whether the page may ask for a method of the daemon.
func Shows(method string) bool { return slices.Contains(Methods(), method) }
