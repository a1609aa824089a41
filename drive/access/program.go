// This file recognises a server's scripts among the files of a static site. Their list is read when
// a script is requested, and again after each deploy, which changes the directory's ctime.

package access

import (
	"os"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/private"
)

// programLife bounds how long a script counts as a page's after a server has begun to load it.
const programLife = time.Minute

// knownPrograms has a *knownProgram for the configured path of each site.
var knownPrograms sync.Map

type knownProgram struct {
	mu    sync.Mutex
	state dirState
	read  time.Time
	files map[string]bool
}

// isProgramFile reports whether a path in a static site belongs to a server.
func isProgramFile(v *View, name string) (bool, error) {
	if !v.pages || v.site.RunsPHP || !private.MayBeProgram(name) || v.site.Publishes(name) {
		return false, nil
	}
	state, isDir, err := stateOf(v.home)
	if !isDir {
		return false, err
	}
	found, _ := knownPrograms.LoadOrStore(v.alias, &knownProgram{})
	known := found.(*knownProgram)
	known.mu.Lock()
	defer known.mu.Unlock()
	if known.state == state && time.Since(known.read) < programLife {
		return known.files[name], nil
	}
	top, err := os.OpenRoot(v.standIn.locate(v.top))
	if err != nil {
		return false, err
	}
	defer top.Close()
	isSettled := state.isSettled()
	files, err := private.ProgramFiles(top.FS())
	if err == nil && isSettled {
		known.state, known.read, known.files = state, time.Now(), files
	}
	return files[name], err
}
