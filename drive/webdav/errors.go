package webdav

import (
	"errors"
	"io/fs"
	"net/http"
	"syscall"

	"golang.org/x/net/webdav"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// statuses is what clients are told of the system's errors; of others package webdav has an
// opinion.
var statuses = map[syscall.Errno]int{
	syscall.ENOSPC:       http.StatusInsufficientStorage,
	syscall.EDQUOT:       http.StatusInsufficientStorage,
	syscall.EFBIG:        http.StatusRequestEntityTooLarge,
	syscall.EACCES:       http.StatusForbidden,
	syscall.EPERM:        http.StatusForbidden,
	syscall.EROFS:        http.StatusForbidden,
	syscall.EXDEV:        http.StatusForbidden,
	syscall.EISDIR:       http.StatusMethodNotAllowed,
	syscall.ENOTDIR:      http.StatusConflict,
	syscall.ENOTEMPTY:    http.StatusConflict, // somebody puts files in while it is taken away
	syscall.ENAMETOOLONG: http.StatusBadRequest,
	syscall.EINVAL:       http.StatusBadRequest,
	syscall.EIO:          http.StatusServiceUnavailable, // also what a colony says that is out of reach
	syscall.ENOTCONN:     http.StatusServiceUnavailable,
	syscall.ESTALE:       http.StatusServiceUnavailable,
	syscall.ETIMEDOUT:    http.StatusServiceUnavailable,
	syscall.EMFILE:       http.StatusServiceUnavailable,
	syscall.ENFILE:       http.StatusServiceUnavailable,
}

// failure is err with the status that it means, otherwise if it means none.
func failure(err error, otherwise int) error {
	var f *Failure
	if errors.As(err, &f) {
		return f
	}
	if err == nil {
		err = errors.New(webdav.StatusText(otherwise))
	}
	switch _, limit := errors.AsType[access.Limit](err); {
	case errors.Is(err, access.ErrBusy), errors.Is(err, served.ErrBusy):
		otherwise = http.StatusServiceUnavailable
	case errors.Is(err, access.ErrTooManyNames):
		otherwise = http.StatusRequestEntityTooLarge
	case limit:
		otherwise = http.StatusBadRequest
	}
	var no syscall.Errno
	if errors.As(err, &no) && statuses[no] != 0 {
		otherwise = statuses[no]
	}
	return &Failure{otherwise, err}
}

// gone takes what cannot be there for what is not there: names below a file, and those that lead
// out of the directory.
func gone(err error) error {
	if served.Missing(err) && !errors.Is(err, fs.ErrNotExist) {
		return &fs.PathError{Op: "open", Err: fs.ErrNotExist}
	}
	return err
}

// Explain returns an error of work on files as a *Failure.
func Explain(err error) error {
	if broken, ok := err.(served.BodyError); ok {
		return &Failure{0, broken.Unwrap()}
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return failure(err, http.StatusPreconditionFailed)
	case served.Missing(err):
		return failure(err, http.StatusNotFound)
	case errors.Is(err, fs.ErrPermission):
		return failure(err, http.StatusForbidden)
	}
	return failure(err, http.StatusInternalServerError)
}
