// This file sends an uploaded file from the origin of the drive's page, in such a way that a
// browser runs none of it with that origin's rights.

package served

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/contenttype"
)

// ETag tells this content of this file from all others.
func ETag(i fs.FileInfo) string {
	return fmt.Sprintf(`"%x-%x-%x"`, i.Sys().(*syscall.Stat_t).Ino, i.ModTime().UnixNano(), i.Size())
}

// SendDownload answers with the regular file f, or ranges of it. name decides the type. It pauses
// work. After an error nothing was sent.
func SendDownload(w http.ResponseWriter, r *http.Request, work Work, f *os.File, name string) error {
	opened, err := door.Stat(f)
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("ETag", ETag(opened))
	if h.Get("Cache-Control") == "" {
		h.Set("Cache-Control", "no-cache") // browsers ask whether it is still the same
	}
	h.Set("X-Content-Type-Options", "nosniff")
	kind, ok := contenttype.ByName(name, "")
	if ok {
		if contenttype.IsText(kind) {
			first := make([]byte, contenttype.SniffBytes)
			n, _ := f.ReadAt(first, 0) // the copy below meets the same error
			kind, _ = contenttype.Check(kind, first[:n], "")
		}
		h.Set("Content-Type", kind)
	} else {
		h["Content-Type"] = nil // the handler content_type looks at the first bytes
	}
	if !ok || runs(kind) {
		h.Set("Content-Security-Policy", "sandbox") // somebody's upload gets nobody's login
	}
	h.Set("Cross-Origin-Resource-Policy", "same-site") // a browser that is logged in shows and runs nothing of here in others' pages
	work.Pause()
	Send(w, r, f, opened)
	return nil
}

// runs reports whether browsers run what has this type.
func runs(kind string) bool {
	kind, _, _ = strings.Cut(kind, ";")
	return strings.HasSuffix(kind, "html") || strings.HasSuffix(kind, "xml")
}
