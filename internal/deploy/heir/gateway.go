package heir

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/internal/daemon/setup"
)

// generated begins a Caddyfile that a container has made from its variables.
const generated = "# The container writes this file"

// gatewayFiles puts the users and the Caddyfile in place. It returns why no site may be added: with
// another file of users, other people would get in.
func (h *Heir) gatewayFiles() (refusal error) {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(h.Files)), h.Omitted) {
		text := h.Files[name]
		if name == setup.Sites || !strings.HasPrefix(name, setup.Gateway) || h.Image && bytes.HasPrefix(text, []byte(generated)) {
			continue
		}
		file, copied := filepath.Join(h.Places.Gateway, path.Base(name)), filepath.Join(h.Copies, name)
		err := h.place(name, file)
		if err != nil && name != setup.Caddyfile {
			refusal = errors.New("its users are not in place")
		}
		switch {
		case err == nil:
			h.Restored = append(h.Restored, file)
		case text == nil: // Run has listed it
		case h.Image:
			h.Missing = append(h.Missing, admin.Step{What: file + ": " + err.Error() + ". The copy is " + copied + "; the host can edit both in the volume."})
		default:
			h.Missing = append(h.Missing, admin.Step{What: file + ": " + err.Error(), Command: setup.Line("diff", file, copied)})
		}
	}
	return refusal
}

// place writes one of the gateway's files, unless that would drop or mix in anybody's lines.
func (h *Heir) place(name, file string) error {
	text := h.Files[name]
	if text == nil {
		return fs.ErrNotExist
	}
	there, err := os.ReadFile(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) && h.Image && h.Login == "":
		return errors.New("this container runs no gateway; set HONEYANT_SITE, HONEYANT_USER and HONEYANT_PASSWORD")
	case errors.Is(err, fs.ErrNotExist):
		return writePrivate(file, text)
	case err != nil:
		return err
	}
	if name == setup.Users && h.Login != "" {
		text = h.withoutLogin(text)
	}
	switch {
	case hasLines(there, text):
		return nil
	case name == setup.Users && h.Login != "" && len(bytes.TrimSpace(h.withoutLogin(there))) == 0:
		return writePrivate(file, slices.Concat(bytes.TrimSpace(there), []byte("\n"), text))
	}
	return errors.New("this machine has another one; add every line of the copy to it")
}

// withoutLogin drops the password and the S3 key that the container sets at each start.
func (h *Heir) withoutLogin(users []byte) (rest []byte) {
	for line := range bytes.Lines(users) {
		if !strings.HasPrefix(bare(line), h.Login+":") && !strings.HasPrefix(bare(line), h.Login+" s3:"+h.Login+":") {
			rest = append(rest, line...)
		}
	}
	return rest
}

func bare(line []byte) string { return strings.Trim(string(line), " \t\r\n\ufeff") }

// hasLines reports whether a file has each line of another, as it does after a merge.
func hasLines(file, other []byte) bool {
	has := map[string]bool{"": true}
	for line := range bytes.Lines(file) {
		has[bare(line)] = true
	}
	for line := range bytes.Lines(other) {
		if !has[bare(line)] {
			return false
		}
	}
	return true
}
