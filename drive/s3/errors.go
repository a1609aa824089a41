package s3

import (
	"errors"
	"fmt"
	"net/http"
	"syscall"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// failure is an error as the client sees it.
type failure struct {
	status  int
	code    gofakes3.ErrorCode
	message string
}

func (f *failure) Error() string { return f.message }

func refuse(code gofakes3.ErrorCode, format string, args ...any) *failure {
	return &failure{code.Status(), code, fmt.Sprintf(format, args...)}
}

func denied(why string) *failure { return &failure{http.StatusForbidden, "AccessDenied", why} }

func unavailable(err error) *failure {
	return &failure{http.StatusServiceUnavailable, "ServiceUnavailable", err.Error()}
}

var (
	errNoKey     = refuse(gofakes3.ErrNoSuchKey, "The key does not exist.")
	errBody      = refuse(gofakes3.ErrInvalidRequest, "This request takes no body.")
	errNoUpload  = refuse(gofakes3.ErrNoSuchUpload, "The upload does not exist: it was completed or aborted, or has expired.")
	errCondition = refuse(gofakes3.ErrPreconditionFailed, "The object is not what the condition asks for.")
	errRange     = refuse(gofakes3.ErrInvalidRange, "The range is not within the object.")
	errConflict  = &failure{http.StatusConflict, "ConditionalRequestConflict", "The object is locked or being changed; try again."}
	errNameTaken = &failure{http.StatusConflict, "KeyConflict", "A name cannot be both a file and a directory; choose another key."}
)

// explain translates an error. It never tells a path of the machine.
func explain(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return refuse(gofakes3.ErrMaxMessageLengthExceeded, "The request is longer than %d bytes.", e.Limit)
	}
	if _, ok := errors.AsType[served.BodyError](err); ok {
		return refuse(gofakes3.ErrIncompleteBody, "The body does not have the announced length.")
	}
	switch no, _ := errors.AsType[syscall.Errno](err); no {
	case syscall.EDQUOT:
		dir := "the bucket or a directory"
		if e, ok := errors.AsType[*access.QuotaError](err); ok {
			dir = e.Dir
		}
		return &failure{http.StatusInsufficientStorage, "InsufficientStorage", "The quota of " + dir + " has no room for this."}
	case syscall.ENOSPC:
		return &failure{http.StatusInsufficientStorage, "InsufficientStorage", "There is no space left."}
	case syscall.EACCES, syscall.EPERM, syscall.EROFS:
		return denied(no.Error())
	case syscall.EISDIR, syscall.ENOTDIR, syscall.EEXIST:
		return errNameTaken
	case syscall.EIO, syscall.ENOTCONN, syscall.ESTALE, syscall.EMFILE, syscall.ENFILE:
		return unavailable(no)
	}
	if errors.Is(err, access.ErrLeadsOut) {
		return refuse(gofakes3.ErrNoSuchKey, "The key is outside its bucket: %v.", access.ErrLeadsOut)
	}
	if served.Missing(err) {
		return errNoKey
	}
	return refuse(gofakes3.ErrInternal, "The gateway's log has the reason.")
}
