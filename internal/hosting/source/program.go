// A Node program often lies beside its index.html, and its scripts look like those of a page.
//
// Invariant: a script counts as the program's only if Node would start it or load it from there.

package source

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/hosting"
)

const (
	// PackageFile describes a Node project.
	PackageFile = "package.json"
	// ServerScript is what `npm start` runs in a project without a start script.
	ServerScript = "server.js"

	maxPackageFile = 1 << 20
	// These bound the work of ProgramFiles.
	maxProgramFiles = 2000
	maxScriptSize   = 4 << 20
)

var (
	// pageServers only show static files while a person works on them.
	pageServers = strings.Fields("serve http-server live-server lite-server browser-sync vite parcel webpack webpack-dev-server esbuild open")
	// runners start the script that they are given.
	runners = strings.Fields("node nodejs nodemon bun deno pm2 pm2-runtime forever ts-node tsx babel-node")

	commandWord = regexp.MustCompile(`[\w./@-]+`)
	localImport = regexp.MustCompile("\\b(?:require|import|from)\\s*\\(?\\s*['\"`](\\.\\.?(?:/[^'\"`\\n]*)?)['\"`]")
)

// startScript returns the start script in the text of a package.json, if it starts a program.
func startScript(text []byte) string {
	var file struct{ Scripts struct{ Start string } }
	_ = json.Unmarshal(text, &file) // npm cannot run a damaged one either
	words := commandWord.FindAllString(file.Scripts.Start, -1)
	showsPages := slices.ContainsFunc(words, func(word string) bool { return slices.Contains(pageServers, word) })
	if showsPages && !slices.ContainsFunc(words, isRunner) {
		return ""
	}
	return strings.TrimSpace(file.Scripts.Start)
}

func isRunner(word string) bool { return slices.Contains(runners, path.Base(word)) }

// ProgramFiles returns the scripts of a release that belong to a server and not to its pages. read
// returns the contents of a file.
func ProgramFiles(m *Manifest, read func(Entry) []byte) hosting.Paths {
	text := func(name string) []byte {
		e, found := m.Find(name)
		if !found || e.Sum == "" || e.Size > maxScriptSize {
			return nil
		}
		return read(e)
	}
	todo := []string{ServerScript}
	for line := range strings.Lines(string(text(Procfile)) + "\n" + startScript(text(PackageFile))) {
		words := commandWord.FindAllString(line, -1)
		if i := slices.IndexFunc(words, isRunner); i >= 0 {
			todo = append(todo, words[i+1:]...)
		}
	}
	files := hosting.Paths{}
	for i := 0; i < len(todo) && len(files) < maxProgramFiles; i++ {
		name := findModule(m, todo[i])
		if name == "" || files[name] {
			continue
		}
		files[name] = true
		for _, match := range localImport.FindAllSubmatch(text(name), -1) {
			todo = append(todo, path.Join(path.Dir(name), string(match[1])))
		}
	}
	return files
}

// findModule completes a module's name as Node does. It returns "" if the release has no such file.
func findModule(m *Manifest, name string) string {
	for _, ending := range []string{"", ".js", ".json", ".mjs", ".cjs", ".ts", "/index.js"} {
		e, found := m.Find(path.Clean(name + ending))
		if found && e.Sum != "" && !strings.HasPrefix(path.Ext(e.Path), ".htm") {
			return e.Path
		}
	}
	return ""
}
