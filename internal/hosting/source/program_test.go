package source

import (
	"strings"
	"testing"
)

func TestProgramFilesAreThoseThatNodeLoads(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"config.json lib/db/index.js routes.js server.js": {
			"server.js": `require("./routes"); require('express')`, "routes.js": `import db from './lib/db'`,
			"lib/db/index.js": "require(`../../config`); require('../../routes.js')", "config.json": "{}", "page.js": `import "./more.js"`, "more.js": "",
		},
		"app.js bot.mjs": {"Procfile": "web: node --trace-warnings app\nbot: node ./bot.mjs", "app.js": "", "bot.mjs": "", "page.js": ""},
		"bin/www":        {"package.json": `{"scripts":{"start":"PORT=1 node ./bin/www"}}`, "bin/www": ""},
		"":               {"package.json": `{"scripts":{"start":"esbuild page.js --servedir=."}}`, "page.js": ""},
	} {
		m := &Manifest{}
		for name := range files {
			m.Entries = append(m.Entries, Entry{Path: name, Sum: name})
		}
		SortEntries(m.Entries)
		found := ProgramFiles(m, func(e Entry) []byte { return []byte(files[e.Path]) })
		if got := strings.Join(found.Sorted(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
