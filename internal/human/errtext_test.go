package human

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestOnlyTheNewlinesOfNamesAreEscaped(t *testing.T) {
	err := errors.Join(
		fmt.Errorf("first: %w", honeyant.E("op", honeyant.Conflict, "/a\nb", errors.New("taken"))),
		&fs.PathError{Op: "open", Path: "c\nd", Err: fs.ErrNotExist},
		errors.New("no snapshot has /e\nf"))
	want := []string{`first: /a\nb: taken`, `open c\nd: file does not exist`, `no snapshot has /e\nf`}
	if got := ErrorText(err, "../e\nf/"); got != strings.Join(want, "\n") {
		t.Error(got)
	}
}
