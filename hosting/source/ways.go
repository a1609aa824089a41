// This file lists the ways in which a directory could run, each with a flag that fits it.

package source

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/private"
)

// Way is one way to run a directory, with the flag that chooses it.
type Way struct {
	Sign string `json:"sign"` // the file that speaks for it
	Runs string `json:"runs"` // for people
	Flag string `json:"flag"`

	Command []string `json:"command,omitempty"` // if Flag is a command
}

// The flags of the ways that are no command.
const (
	ProcfileFlag   = "--procfile"
	ComposeFlag    = "--compose"
	DockerfileFlag = "--dockerfile"
	PHPFlag        = "--php"
	StaticFlag     = "--public ."
)

// Choose gives a request the flag of a way.
func (r *Request) Choose(w Way) {
	r.UseProcfile, r.UseCompose, r.PHP = w.Flag == ProcfileFlag, w.Flag == ComposeFlag, w.Flag == PHPFlag
	r.UseDockerfile, r.Command = w.Flag == DockerfileFlag, w.Command
	if !r.UseCompose {
		r.Compose = nil
	}
	if w.Flag == StaticFlag {
		r.Public = "."
	}
}

// Undecided refuses the first deploy of a directory that fits several ways.
type Undecided struct {
	Source string
	Ways   []Way
}

func (u *Undecided) Error() string {
	text := u.Source + " can run in several ways. Say how, with one of these:"
	for _, w := range u.Ways {
		text += "\n  " + w.String()
	}
	return text
}

func (w Way) String() string { return fmt.Sprintf("%-18s  %s (it has %s)", w.Flag, w.Runs, w.Sign) }

// Ways returns those for which the directory has a sign. Static files come last.
func (r *Request) Ways() (ways []Way) {
	if program, found := r.programWay(); found {
		ways = append(ways, program)
	}
	if len(r.Compose) > 0 {
		ways = append(ways, Way{Sign: "a Compose file", Runs: "containers", Flag: ComposeFlag})
	}
	if r.offers("index.php") || r.offers("public/index.php") {
		ways = append(ways, Way{Sign: "an index.php", Runs: "PHP", Flag: PHPFlag})
	}
	if r.offers("index.html") {
		ways = append(ways, Way{Sign: "an index.html", Runs: "static files, for all to download", Flag: StaticFlag})
	}
	return ways
}

// NeedsBuild reports whether a folder is a project whose pages do not work as they are.
func NeedsBuild(m *manifest.Manifest) bool {
	_, isProject := m.Find(private.PackageFile)
	return isProject && slices.ContainsFunc(m.Entries, func(e manifest.Entry) bool {
		compiled := slices.Contains([]string{".ts", ".tsx", ".jsx", ".vue", ".svelte"}, path.Ext(e.Path))
		return strings.HasPrefix(e.Path, "vite.config.") || strings.HasPrefix(e.Path, "src/") && compiled
	})
}

func (r *Request) offers(name string) bool {
	_, found := r.Manifest.Find(name)
	return found
}

// programWay prefers a Procfile, since it has the workers too.
func (r *Request) programWay() (_ Way, found bool) {
	p, _ := ParseProcfile(r.Checkout.Procfile) // a faulty one has no web line
	isWorker := func(name string) bool { return !IsOneOff(name) }
	runsAlone := len(r.Sites) == 0 && len(r.Compose) == 0 && slices.ContainsFunc(slices.Collect(maps.Keys(p.Workers)), isWorker)
	if r.offers(Procfile) && (p.Web != "" || runsAlone) && !strings.Contains(p.Web, "heroku-php-") {
		return Way{Sign: "a Procfile", Runs: "a program", Flag: ProcfileFlag}, true
	}
	words := strings.Fields(r.Checkout.Start)
	switch {
	case len(words) == 0 || !r.offers(private.PackageFile):
		return commandWay("a "+private.ServerScript, "node", private.ServerScript), r.offers(private.ServerScript)
	case words[0] == "node" && slices.Equal(spec.LineCommand(r.Checkout.Start), words):
		return commandWay("a start script", words...), true
	}
	return commandWay("a start script", "npm", "start"), true
}

func commandWay(sign string, words ...string) Way {
	return Way{Sign: sign, Runs: "a program", Flag: "-- " + strings.Join(words, " "), Command: words}
}
