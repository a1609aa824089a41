package noderestore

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

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/setup"
)

// generated begins a Caddyfile that a container has made from its variables.
const generated = "# The container writes this file"

// gatewayFiles puts the users and the Caddyfile in place. It returns why no site may be added: with
// another file of users, other people would get in.
func (r *Restorer) gatewayFiles() (refusal error) {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(r.Files)), r.Omitted) {
		text := r.Files[name]
		if name == setup.Sites || !strings.HasPrefix(name, setup.Gateway) || r.Image && bytes.HasPrefix(text, []byte(generated)) {
			continue
		}
		file, copied := filepath.Join(r.Places.Gateway, path.Base(name)), filepath.Join(r.Copies, name)
		err := r.place(name, file)
		if err != nil && name != setup.Caddyfile {
			refusal = errors.New("its users are not in place")
		}
		switch {
		case err == nil:
			r.Restored = append(r.Restored, file)
		case text == nil: // Run has listed it
		case r.Image:
			r.Missing = append(r.Missing, api.Step{What: file + ": " + err.Error() + ". The copy is " + copied + "; the host can edit both in the volume."})
		default:
			r.Missing = append(r.Missing, api.Step{What: file + ": " + err.Error(), Command: setup.Line("diff", file, copied)})
		}
	}
	return refusal
}

// place writes one of the gateway's files, unless that would drop or mix in anybody's lines.
func (r *Restorer) place(name, file string) error {
	text := r.Files[name]
	if text == nil {
		return fs.ErrNotExist
	}
	there, err := os.ReadFile(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) && r.Image && r.Login == "":
		return errors.New("this container runs no gateway; set HONEYANT_SITE, HONEYANT_USER and HONEYANT_PASSWORD")
	case errors.Is(err, fs.ErrNotExist):
		return writePrivate(file, text)
	case err != nil:
		return err
	}
	if name == setup.Users && r.Login != "" {
		text = r.withoutLogin(text)
	}
	switch {
	case hasLines(there, text):
		return nil
	case name == setup.Users && r.Login != "" && len(bytes.TrimSpace(r.withoutLogin(there))) == 0:
		return writePrivate(file, slices.Concat(bytes.TrimSpace(there), []byte("\n"), text))
	}
	return errors.New("this machine has another one; add every line of the copy to it")
}

// withoutLogin drops the password and the S3 key that the container sets at each start.
func (r *Restorer) withoutLogin(users []byte) (rest []byte) {
	for line := range bytes.Lines(users) {
		if !strings.HasPrefix(bare(line), r.Login+":") && !strings.HasPrefix(bare(line), r.Login+" s3:"+r.Login+":") {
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
