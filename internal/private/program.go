// This file finds the scripts of a Node server that lie among a page's files. A script counts only
// if Node would start or load it from there.

package private

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	// PackageFile describes a Node project.
	PackageFile = "package.json"
	// ServerScript is what `npm start` runs in a project without a start script.
	ServerScript = "server.js"

	// These bound the work of ProgramFiles.
	maxProgramFiles = 2000
	maxScriptSize   = 4 << 20
)

var (
	// pageServers only show static files while a person works on them.
	pageServers = strings.Fields("serve http-server live-server lite-server browser-sync vite parcel webpack webpack-dev-server esbuild open")
	// runners start the script that they are given.
	runners = strings.Fields("node nodejs nodemon bun deno pm2 pm2-runtime forever ts-node tsx babel-node")

	commandWord = lazyregexp.New(`[\w./@-]+`)
	localImport = lazyregexp.New("\\b(?:require|import|from)\\s*\\(?\\s*['\"`](\\.\\.?(?:/[^'\"`\\n]*)?)['\"`]")
)

// StartScript returns the start script in the text of a package.json, if it starts a program.
func StartScript(text []byte) string {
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

// MayBeProgram reports whether ProgramFiles matters for a path. Other rules hide all other code.
func MayBeProgram(p string) bool {
	return slices.Contains([]string{".js", ".mjs", ".cjs", ".json", ".ts"}, path.Ext(p))
}

// ProgramFiles returns the scripts of a site that belong to a server and not to its pages.
func ProgramFiles(site fs.FS) (map[string]bool, error) {
	s := &programSearch{site: site}
	todo := []string{ServerScript}
	for line := range strings.Lines(string(s.read("Procfile")) + "\n" + StartScript(s.read(PackageFile))) {
		words := commandWord.FindAllString(line, -1)
		if i := slices.IndexFunc(words, isRunner); i >= 0 {
			todo = append(todo, words[i+1:]...)
		}
	}
	files := map[string]bool{}
	for i := 0; i < len(todo) && len(files) < maxProgramFiles; i++ {
		name := s.findModule(todo[i])
		if name == "" || files[name] {
			continue
		}
		files[name] = true
		for _, match := range localImport.FindAllSubmatch(s.read(name), -1) {
			todo = append(todo, path.Join(path.Dir(name), string(match[1])))
		}
	}
	return files, s.err
}

// programSearch keeps a failure after which a file may be missing from the result.
type programSearch struct {
	site fs.FS
	err  error
}

// note leaves out what only says that the site has no such file.
func (s *programSearch) note(err error) {
	number, _ := errors.AsType[syscall.Errno](err)
	if number != 0 && !slices.Contains([]syscall.Errno{syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP, syscall.ENAMETOOLONG, syscall.EACCES}, number) {
		s.err = err
	}
}

// size returns -1 for anything but a regular file.
func (s *programSearch) size(name string) int64 {
	info, err := fs.Stat(s.site, name)
	s.note(err)
	if err != nil || !info.Mode().IsRegular() {
		return -1
	}
	return info.Size()
}

func (s *programSearch) read(name string) []byte {
	if size := s.size(name); size < 0 || size > maxScriptSize {
		return nil
	}
	text, err := fs.ReadFile(s.site, name)
	s.note(err)
	return text
}

// findModule completes a module's name as Node does. It returns "" if the site has no such file.
func (s *programSearch) findModule(name string) string {
	for _, ending := range []string{"", ".js", ".json", ".mjs", ".cjs", ".ts", "/index.js"} {
		if file := path.Clean(name + ending); s.size(file) >= 0 {
			return file
		}
	}
	return ""
}
