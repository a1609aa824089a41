package access

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// NeedsHTTPS is the refusal to take a password that others could read on the way.
type NeedsHTTPS struct{ Host string } // of the request

func (NeedsHTTPS) Error() string {
	return "passwords are taken over HTTPS only, because others could read them on the way"
}

// VisitorError is an error whose text is for the visitor.
type VisitorError string

func (r VisitorError) Error() string { return string(r) }

// WriteError adds the reason to the EACCES of a change to name, if that lies in the visitor's
// folders. Other errors pass. It goes by the name's text, so it tells nothing of what exists.
func (v *View) WriteError(name string, err error) error {
	if !errors.Is(err, unix.EACCES) {
		return err
	}
	switch v.whole(path.Join(v.dir, name)) {
	case read:
		return fmt.Errorf("%w: %w", VisitorError("this folder is read-only for you"), err)
	case foreign, pass:
		return fmt.Errorf("%w: %w", VisitorError("you may write only in the folders that you were given"), err)
	}
	return err
}

// Advice returns what a visitor can do about an error, in paragraphs. Commands stand in backquotes.
func Advice(err error) []string {
	e, ok := errors.AsType[NeedsHTTPS](err)
	if !ok {
		return nil
	}
	site := url.URL{Host: e.Host}
	https := "name the site, as in `--site files.example.org`"
	if os.Getenv("HONEYANT_IMAGE") != "" {
		https = "start the container with a name for the site, as in `HONEYANT_SITE=files.example.org`"
	}
	return []string{
		fmt.Sprintf("To log in now, run `ssh -L 8080:localhost:%s %s` on your computer, and open `http://localhost:8080`.", cmp.Or(site.Port(), "80"), site.Hostname()),
		"For HTTPS, " + https + ", and open ports 80 and 443. A private IP address also works as the name, with a certificate that browsers warn about.",
	}
}

// Cause returns what a visitor may be told of an error, or "". Other texts have local paths.
func Cause(err error) string {
	if errors.Is(err, ErrLeadsOut) {
		return ErrLeadsOut.Error()
	}
	if e, ok := errors.AsType[NeedsHTTPS](err); ok {
		return e.Error()
	}
	if e, ok := errors.AsType[VisitorError](err); ok {
		return e.Error()
	}
	if e, ok := errors.AsType[Limit](err); ok {
		return e.Error()
	}
	if e, ok := errors.AsType[*UnfinishedError](err); ok {
		if quota := Cause(e.Err); quota != "" {
			return quota + "; " + e.reason()
		}
		return e.reason()
	}
	if e, ok := errors.AsType[*QuotaError](err); ok {
		return e.Error()
	}
	if errors.Is(err, unix.ENAMETOOLONG) {
		return "a name may have 255 bytes; in UTF-8, a character takes up to 4"
	}
	if e, ok := errors.AsType[*BorderError](err); ok {
		return e.Error()
	}
	return ""
}

// QuotaOf returns the directory of the quota that an error names, or "".
func QuotaOf(err error) string {
	if e, ok := errors.AsType[*QuotaError](err); ok {
		return e.Dir
	}
	if e, ok := errors.AsType[*BorderError](err); ok {
		return e.Dir
	}
	return ""
}
