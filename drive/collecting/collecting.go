// Package collecting takes strangers' uploads into a folder, for a link that collects files. The
// caller checks the link and its password.
//
// Invariants: a link never takes more bytes or files than it states, through any number of
// gateways. No answer depends on what the folder holds, and nothing in it is read or replaced.
package collecting

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/webdav"
	"github.com/honeyant/honeyant/internal/webui"
)

// minSecret is the least length of the text by which a visitor finds his upload again.
const minSecret = 22

func refuse(status int, why string) error {
	return &webdav.Failure{Status: status, Err: errors.New(why)}
}

func tooMuch(why string) error { return refuse(http.StatusRequestEntityTooLarge, why) }

var errBusy = refuse(http.StatusServiceUnavailable, "another request is at work here; try again")

// request is one request of a visitor.
type request struct {
	served.Work
	w      http.ResponseWriter
	r      *http.Request
	link   Link
	folder *access.View
}

// Serve answers a request for the path rest below a link:
//
//	PUT NAME                                        a whole file
//	POST SECRET/NAME?drive=upload&size=N&offset=N   a piece, as the drive's page sends it
//	POST SECRET/NAME?drive=cancel&size=N
//
// An error is a *webdav.Failure whose text names nothing in the folder. Nothing was sent then.
func Serve(w http.ResponseWriter, r *http.Request, link Link, folder *access.View, work served.Work, rest string) error {
	q := &request{Work: work, w: w, r: r, link: link, folder: folder.Staging()}
	q.Resume()
	defer q.Pause()
	call := r.URL.Query().Get("drive")
	switch {
	case r.Method == http.MethodPut:
		return explain(q.folder.MakeRoom(".", q.put(rest))) // it has removed its own file
	case r.Method != http.MethodPost || call != "upload" && call != "cancel":
		w.Header().Set("Allow", "PUT, POST")
		return refuse(http.StatusMethodNotAllowed, "this link only takes files; send one with: curl -T FILE LINK/")
	case r.Header.Get("X-Drive") == "":
		// A form of another site may get the link's cookie too, but cannot set a header.
		return refuse(http.StatusForbidden, "an upload in pieces needs the header X-Drive")
	}
	u, err := q.resumableUpload(rest)
	if err != nil {
		return err
	}
	defer u.close()
	if call == "cancel" {
		return explain(q.cancel(u))
	}
	return explain(q.folder.MakeRoom(u.slot.partial(), q.piece(u)))
}

// explain gives an error of the file system a status, and a text without paths.
func explain(err error) error {
	if _, ours := errors.AsType[*webdav.Failure](err); ours || err == nil {
		return err
	}
	if errors.Is(err, served.ErrBusy) {
		return errBusy
	}
	if access.NoRoom(err) {
		return refuse(http.StatusInsufficientStorage, "the folder is too full for this file; "+remedy(err))
	}
	failure, _ := errors.AsType[*webdav.Failure](webdav.Explain(err))
	cause := err
	for errors.Unwrap(cause) != nil {
		cause = errors.Unwrap(cause)
	}
	if failure.Status != 0 { // else the visitor is gone
		failure.Err = fmt.Errorf("the file cannot be stored: %w", cause)
	}
	return failure
}

// remedy says what a visitor can do about a lack of room. It tells no sizes of others' files.
func remedy(err error) string {
	unfinished, ok := errors.AsType[*access.UnfinishedError](err)
	switch {
	case !ok:
		return "tell the link's owner"
	case unfinished.Removed:
		return "an interrupted upload was removed, so try again in a minute, or tell the link's owner"
	}
	return "unfinished uploads take some of its room; try again later, or tell the link's owner"
}

func (q *request) newUpload(name, secret string, size int64, state uint32) (*upload, error) {
	stored, err := cleanName(name)
	if err != nil {
		return nil, err
	}
	k := newKey(q.link.ID, secret, name, fmt.Sprint(size))
	return &upload{link: q.link, folder: q.folder, name: stored, slot: slot{Key: k, Size: size, State: state}}, nil
}

func (q *request) resumableUpload(rest string) (*upload, error) {
	secret, name, _ := strings.Cut(rest, "/")
	query := q.r.URL.Query()
	size, err := strconv.ParseInt(query.Get("size"), 10, 64)
	if err != nil || size < 0 || len(secret) < minSecret {
		return nil, refuse(http.StatusBadRequest, fmt.Sprintf("an upload in pieces needs its size, and %d random characters and a slash before its name", minSecret))
	}
	// With these the page tells apart two contents of one name and size.
	secret = fmt.Sprintf("%q", []string{secret, query.Get("time"), query.Get("sample")})
	return q.newUpload(name, secret, size, resumable)
}

// put takes a file in one request. Nobody can resume it, so a failure gives its room back.
func (q *request) put(name string) error {
	if q.r.Header.Get("Content-Range") != "" {
		return refuse(http.StatusBadRequest, "PUT takes only a whole file")
	}
	if q.r.ContentLength < 0 {
		return refuse(http.StatusLengthRequired, "the size must be known in advance; send a file, not a pipe")
	}
	u, err := q.newUpload(name, rand.Text(), q.r.ContentLength, streaming)
	if err != nil {
		return err
	}
	defer u.close()
	if _, err := u.open(q.r.Context()); err != nil {
		return err
	}
	defer q.folder.KeepAlive(q.r.Context(), u.slot.partial())()
	if _, err := q.receive(u, 0); err != nil {
		u.cancel(context.WithoutCancel(q.r.Context())) // or the next upload that lacks room does it
		return err
	}
	q.Pause()
	q.w.WriteHeader(http.StatusCreated)
	return nil
}

// progress answers each piece. The bytes before Offset need not be sent again.
type progress struct {
	Offset int64 `json:"offset"`
	Done   bool  `json:"done"`
}

// piece appends the body if its offset is where the upload stands. Otherwise it only tells that.
func (q *request) piece(u *upload) error {
	size := u.slot.Size
	offset, err := strconv.ParseInt(q.r.URL.Query().Get("offset"), 10, 64)
	if err != nil || offset < 0 || offset > size || q.r.ContentLength < 0 || q.r.ContentLength > size-offset {
		return refuse(http.StatusBadRequest, "a piece needs an offset, and a body within the size")
	}
	delivered, err := u.open(q.r.Context())
	at := size
	if err == nil && !delivered {
		at, err = q.receive(u, offset)
	}
	if err != nil {
		return err
	}
	return q.reply(progress{at, at == size})
}

// receive returns how many bytes are durable. If those are all, the file is delivered.
func (q *request) receive(u *upload, offset int64) (at int64, err error) {
	step("opened")
	at, err = u.file.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, err
	}
	if at == 0 { // later pieces learn of a full disk by their writes
		if err := served.CheckRoom(u.file.File, u.slot.Size); err != nil {
			return 0, err
		}
	}
	if at == offset {
		n, err := q.Receive(u.file, io.LimitReader(q.r.Body, q.r.ContentLength), q.r.ContentLength)
		if err != nil {
			return 0, err
		}
		at += n
	}
	if at == u.slot.Size {
		return at, u.deliver(q.r.Context())
	}
	return at, u.file.Checkpoint()
}

func (q *request) cancel(u *upload) error {
	if err := u.cancel(q.r.Context()); err != nil {
		return err
	}
	return q.reply(struct{}{})
}

func (q *request) reply(v any) error {
	q.Pause()
	webui.JSON(q.w, http.StatusOK, v)
	return nil
}
