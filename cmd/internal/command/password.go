// Both programs set passwords. A password is typed twice without an echo, or read as an editor has
// saved it, and never stands among the arguments.

package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/honeyant/honeyant/internal/parse/saved"
)

// PipedPassword reads a password as editors and shells save it: UTF-8, or UTF-16 with a
// byte-order mark. It does not wait for more than the line.
func PipedPassword(from io.Reader) (string, error) {
	line, err := saved.LinesOf(from).Next()
	if errors.Is(err, io.EOF) {
		return "", nil
	}
	if strings.TrimSpace(line) != line {
		PrintText(os.Stderr, "Warning: ", "the password begins or ends with a blank, which is a part of it.")
	}
	return line, err
}

// TypedPassword asks for a password; "" is the wish for one that is made, or nobody to ask.
func TypedPassword(name string) (string, error) {
	if !IsTerminal(os.Stdin) || !IsTerminal(os.Stderr) {
		return "", nil
	}
	fmt.Fprintf(os.Stderr, "New password for %s (Enter makes one): ", Clean(name))
	first, err := Input(func() ([]byte, error) { return term.ReadPassword(int(os.Stdin.Fd())) })
	fmt.Fprintln(os.Stderr)
	if err != nil || len(first) == 0 {
		return "", err
	}
	fmt.Fprint(os.Stderr, "Once more: ")
	second, err := Input(func() ([]byte, error) { return term.ReadPassword(int(os.Stdin.Fd())) })
	fmt.Fprintln(os.Stderr)
	if err == nil && string(first) != string(second) {
		err = errors.New("the two are not the same")
	}
	return string(first), err
}
