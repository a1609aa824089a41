// This file handles browsers that still have the previous release: cached pages are revalidated,
// and open ones still find their scripts. It affects only an application's files, and keeps a
// site's own Cache-Control.

package gateway

import (
	"encoding/json"
	"io"
	"math"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
)

// note returns that of the gate which the request has passed, and the application's store.
func (w *heldWriter) note(appDir string) (note spec.GateNote, store string, known bool) {
	err := json.NewDecoder(io.NewSectionReader(w.pass, 0, math.MaxInt64)).Decode(&note)
	mount, isApp := strings.CutSuffix(appDir, spec.AppDir(note.App))
	return note, filepath.Join(mount, spec.StoreDir(note.App)), err == nil && isApp
}

func (w *heldWriter) findEarlier(appDir, name string) string {
	note, store, known := w.note(appDir)
	if !known || note.Earlier == "" {
		return ""
	}
	return access.ReleaseStep{Store: store, Before: note.Earlier, Live: note.Files}.Find(name)
}

func (w *heldWriter) isNew(appDir, name string) bool {
	note, store, known := w.note(appDir)
	return known && access.IsNewInRelease(store, note.Release, name)
}

// revalidate makes a browser ask before it reuses a page, or a script whose address has no version.
// Otherwise it keeps a file for a tenth of its age.
func revalidate(w http.ResponseWriter, r *http.Request) {
	if r.Context().Value(heldKey{}) == nil || w.Header().Get("Cache-Control") != "" {
		return
	}
	name := r.URL.Path
	isPage := slices.Contains([]string{"", ".html", ".htm"}, strings.ToLower(path.Ext(name)))
	hasVersion := r.URL.RawQuery != "" || access.IsHashedAsset(name)
	if isPage || access.IsCodeAsset(name) && !hasVersion {
		w.Header().Set("Cache-Control", "no-cache")
	}
}
