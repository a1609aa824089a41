package private

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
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
		site := fstest.MapFS{}
		for name, text := range files {
			site[name] = &fstest.MapFile{Data: []byte(text)}
		}
		found, err := ProgramFiles(site)
		if got := strings.Join(slices.Sorted(maps.Keys(found)), " "); got != want || err != nil {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
