package access

import (
	"fmt"
	"strings"
	"sync/atomic"
)

// Limit is the refusal of a request that exceeds a stated limit. Its text is for the visitor.
type Limit string

func (l Limit) Error() string { return string(l) }

// The longest path of WebDAV, the page and SFTP. The colony's trash keeps no longer ones.
const (
	MaxPath  = 4096
	MaxDepth = 256
)

// CheckPath refuses a cleaned path that is too long or too deep.
func CheckPath(name string) error {
	if len(name) > MaxPath || strings.Count(name, "/") >= MaxDepth {
		return Limit(fmt.Sprintf("a path may have %d bytes and %d levels", MaxPath, MaxDepth))
	}
	return nil
}

// Memory for the names that a request must remember: each request's, and that of all together.
const (
	MaxShare  = 6 << 20
	maxShares = 8 * MaxShare
)

// Refusals of Share.Take.
const (
	ErrTooManyNames = Limit("this folder has too many files for one request; take its parts one by one")
	ErrBusy         = Limit("too many large folders are being copied or downloaded; try again later")
)

var shared atomic.Int64

// Share counts the memory of one request. Call Release when it is done.
type Share struct {
	Stranger bool // it leaves half of all to users
	taken    int64
}

// Take counts more bytes, or gives some back if n is negative.
func (s *Share) Take(n int) error {
	if s.taken+int64(n) > MaxShare {
		return ErrTooManyNames
	}
	most := int64(maxShares)
	if s.Stranger {
		most /= 2
	}
	if shared.Add(int64(n)) > most && n > 0 {
		shared.Add(-int64(n))
		return ErrBusy
	}
	s.taken += int64(n)
	return nil
}

// Release gives all back.
func (s *Share) Release() { s.Take(-int(s.taken)) }
