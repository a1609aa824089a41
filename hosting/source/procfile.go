// This file parses a Procfile, whose lines are NAME: COMMAND. A fault in it stops only a deploy
// that uses it.

package source

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/parse/saved"
	"github.com/honeyant/honeyant/internal/private"
)

// Procfile is the name of that file, at the top of a directory.
const Procfile = "Procfile"

const (
	maxProcfile    = 16 << 10
	maxPackageFile = 1 << 20
)

// oneOffName matches the names of lines that people run by hand. Elsewhere, no line but web runs
// until a person starts it.
var oneOffName = regexp.MustCompile(`^((db|rails|django)-?)?(console|shell|repl|bash|rake|migrate|migrations?|seeds?|setup|init|reset|` +
	`tests?|lint|build|pre-?deploy|post-?deploy)$`)

// IsOneOff reports whether a Procfile's line of that name is no worker.
func IsOneOff(name string) bool { return oneOffName.MatchString(name) }

// Processes is what a Procfile says.
type Processes struct {
	Web, Release string
	Workers      map[string]string
}

// readPrograms notes what the directory says about its programs.
func (c *Checkout) readPrograms(dir string) {
	c.Procfile = readAtMost(filepath.Join(dir, Procfile), maxProcfile+1)
	c.Start = private.StartScript(readAtMost(filepath.Join(dir, private.PackageFile), maxPackageFile))
	c.readDockerfile(dir)
}

// readAtMost returns nil if the file cannot be read.
func readAtMost(name string, limit int64) []byte {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, limit))
	if err != nil {
		return nil
	}
	return text
}

// ParseProcfile turns a name such as Mail_Queue into mail-queue.
func ParseProcfile(file []byte) (p Processes, err error) {
	if len(file) > maxProcfile {
		return p, fmt.Errorf("it is larger than %d KiB; put long commands into scripts", maxProcfile>>10)
	}
	text, err := saved.Text(file)
	if err != nil {
		return p, err
	}
	lines := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, command, _ := strings.Cut(line, ":")
		name = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(name)), "_", "-")
		command = strings.TrimSpace(command)
		switch {
		case command == "" || !spec.IsAppName(name):
			return p, fmt.Errorf("line %d: write NAME: COMMAND, with a name of up to 32 letters, digits and inner hyphens", i+1)
		case lines[name] != "":
			return p, fmt.Errorf("line %d: the name %s is used twice", i+1, name)
		}
		lines[name] = command
	}
	p = Processes{Web: lines["web"], Release: lines["release"], Workers: lines}
	delete(lines, "web")
	delete(lines, "release")
	return p, nil
}
