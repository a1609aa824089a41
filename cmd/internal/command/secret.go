package command

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/honeyant/honeyant/internal/parse/saved"
)

// mostSecret is the longest that a password or address may be.
const mostSecret = 64 << 10

// SecretHelp says in help texts how to keep a secret out of the list of processes.
const SecretHelp = "- reads the value from standard input, @FILE from a file and env:NAME from the environment. This keeps it out of the process list"

// itself is for a secret that only looks like @FILE or env:NAME.
const itself = "If this is the secret itself, write - and give it on standard input"

// Secret reads a value that may be given as -, @FILE or env:NAME.
func Secret(value string) (string, error) {
	var from io.Reader
	if name, ok := strings.CutPrefix(value, "env:"); ok {
		if saved.Env(name) == "" {
			return "", Usagef("the variable %s is empty or not set. %s", name, itself)
		}
		return withoutBlanks(strings.TrimPrefix(os.Getenv(name), "\ufeff"), value), nil
	}
	switch {
	case value == "-":
		from = os.Stdin
	case strings.HasPrefix(value, "@"):
		f, err := os.Open(value[1:])
		if errors.Is(err, fs.ErrNotExist) { // the message may go into a log
			return "", Usagef("a value that begins with @ names a file, and there is no such file. %s", itself)
		}
		if err != nil {
			return "", Usage(err)
		}
		defer f.Close()
		from = f
	default:
		return value, nil
	}
	line, err := Input(func() (string, error) { return firstLine(from) })
	switch {
	case errors.Is(err, io.EOF):
		return "", Usagef("%s is empty", value)
	case errors.Is(err, saved.ErrSecretNotText):
		return "", Usagef("%s: %w", value, err)
	case err != nil:
		return "", err
	}
	return withoutBlanks(line, value), nil
}

// firstLine returns the first line that is not blank. A CR alone ends a line too.
func firstLine(from io.Reader) (string, error) {
	lines := saved.LinesOf(from)
	for range mostSecret {
		text, err := lines.Next()
		if err != nil {
			return "", err
		}
		for line := range strings.SplitSeq(text, "\r") {
			if strings.TrimSpace(line) != "" {
				return line, nil
			}
		}
	}
	return "", io.EOF
}

// withoutBlanks says what it takes away, since PipedPassword keeps it.
func withoutBlanks(text, source string) string {
	secret := strings.TrimSpace(text)
	if secret != strings.Trim(text, "\r\n") {
		PrintText(os.Stderr, "Warning: ", "the secret from "+source+" begins or ends with a blank, which is left out.")
	}
	return secret
}

// ReadLine reads a line that someone types or pipes in, until Ctrl-C. The newline may be missing.
func ReadLine(from io.Reader) (string, error) {
	return Input(func() (string, error) {
		line, err := bufio.NewReader(io.LimitReader(from, mostSecret)).ReadString('\n')
		if err == io.EOF {
			err = nil
		}
		return line, err
	})
}
