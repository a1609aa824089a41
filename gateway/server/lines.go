// This file checks a site's own Caddyfile lines for mistakes; whoever adds a site is root anyway.
// The lines must stay in their site's block, mean the same on every machine, and name no directory,
// since the colony knows a site's files only by its flags.

package server

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
)

const linesFlag = "--caddy"

var (
	// refusedAnywhere are directives that reach files, and what to do instead.
	refusedAnywhere = map[string]string{
		"root": "give --root or --php", "fs": "give --root or --php", "php": "give --php", "php_fastcgi": "give --php",
		"dav": "give --dav", "s3": "give --s3", "expose": "give --expose", "login": "give --login", "templates": "generate the pages",
		"acme_server": "use a machine's Caddyfile", "import": "write those lines out", "invoke": "write those lines out",
		"release": "use honeyant deploy", "app_dir": "use honeyant deploy", "publish": "give --publish",
	}
	// refusedAtTop would change ports, certificates or a machine's files. Blocks have other uses
	// for these words.
	refusedAtTop = []string{"bind", "tls", "log"}
)

func (s Source) ownLines() string {
	if len(s.Caddy) == 0 {
		return ""
	}
	lines := "\t" + strings.Join(s.Caddy, "\n\t") + "\n"
	if s.PHP != "" { // a file_server among them would come before `php`
		lines += "\thide_php application\n"
	}
	return lines
}

// checkLines reads the lines by themselves, so that an error has their own numbers.
func (s Source) checkLines() error {
	if len(s.Caddy) == 0 {
		return nil
	}
	text := strings.Join(s.Caddy, "\n")
	if strings.Contains(text, "{$") {
		return errors.New(linesFlag + " takes no {$VARIABLE}, since machines differ; write its value")
	}
	tokens, err := caddyfile.Tokenize([]byte(text+"\nend"), linesFlag)
	if err != nil {
		return fmt.Errorf("%s: %w", linesFlag, err)
	}
	begins := func(i int) bool { return i == 0 || tokens[i-1].Line+tokens[i-1].NumLineBreaks() < tokens[i].Line }
	if last := len(tokens) - 1; tokens[last].Text != "end" || !begins(last) { // the site's } would be swallowed too
		return errors.New(linesFlag + ": a quote is not closed, or the last line ends with a backslash")
	}
	depth := 0
	var outer []string // the directives so far in the present one at the top, with that
	for i, t := range tokens {
		switch {
		case t.Text == "{" && !t.Quoted():
			depth++
		case t.Text == "}" && !t.Quoted():
			depth--
		case begins(i):
			if depth == 0 {
				outer = nil
			}
			outer = append(outer, t.Text)
			err = s.checkDirective(outer)
		}
		if depth < 0 {
			err = errors.New("this } closes nothing; give only what stands between a site's braces")
		}
		if err != nil {
			return fmt.Errorf("%s, line %d: %w", linesFlag, t.Line, err)
		}
	}
	if depth > 0 {
		return errors.New(linesFlag + ": a { is not closed")
	}
	return adaptAlone(text)
}

// checkDirective judges the last of some directives, which lie in the first.
func (s Source) checkDirective(names []string) error {
	name := names[len(names)-1]
	switch {
	case refusedAnywhere[name] != "":
		return fmt.Errorf("a site's own lines cannot have %s; %s", name, refusedAnywhere[name])
	case len(names) == 1 && slices.Contains(refusedAtTop, name):
		return fmt.Errorf("a site's own lines cannot have %s; use a machine's Caddyfile", name)
	case name == "file_server" && s.Root+s.PHP == "":
		return errors.New("file_server needs a directory; give --root or --php")
	case name == "file_server" && names[0] == "handle_errors" && !slices.Contains(names, "rewrite"):
		return errors.New("this would send the file that was just refused; put a line such as `rewrite /error.html` before it")
	}
	return nil
}

var lineNumber = regexp.MustCompile(linesFlag + `:(\d+)`)

func adaptAlone(lines string) error {
	_, _, err := caddyconfig.GetAdapter("caddyfile").Adapt([]byte(":80 {\n"+lines+"\n}\n"), map[string]any{"filename": linesFlag})
	if err == nil {
		return nil
	}
	said := lineNumber.ReplaceAllStringFunc(strings.TrimSuffix(err.Error(), " import chain: ['']"), func(place string) string {
		n, _ := strconv.Atoi(place[len(linesFlag)+1:]) // it has matched digits
		return fmt.Sprintf("%s, line %d", linesFlag, n-1)
	})
	if !strings.Contains(said, linesFlag) {
		said = linesFlag + ": " + said
	}
	return errors.New(said)
}
