package command

import (
	"bufio"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/honeyant/honeyant/internal/ui/typed/saved"
)

// mostSecret is the longest that a password or address may be.
const mostSecret = 64 << 10

// SecretHelp says in help texts how to keep a secret out of the list of processes.
const SecretHelp = "- reads the value from standard input, @FILE from a file and env:NAME from the environment. This keeps it out of the process list"

// Secret reads a value that may be given as -, @FILE or env:NAME.
func Secret(value string) (string, error) {
	var from io.Reader
	if name, ok := strings.CutPrefix(value, "env:"); ok {
		text := saved.Env(name)
		if text == "" {
			return "", Usagef("the variable %s is empty or not set", name)
		}
		return text, nil
	}
	switch {
	case value == "-":
		from = os.Stdin
	case strings.HasPrefix(value, "@"):
		f, err := os.Open(value[1:])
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
	case err != nil:
		return "", err
	case line == "":
		return "", Usagef("%s is empty", value)
	case strings.Contains(line, "\x00"):
		return "", Usagef("%s is not UTF-8 text; save it as that", value)
	}
	return line, nil
}

// firstLine returns the first line that is not empty, of UTF-8 or of UTF-16 with a byte-order mark.
func firstLine(from io.Reader) (string, error) {
	lines := bufio.NewScanner(transform.NewReader(io.LimitReader(from, mostSecret), unicode.BOMOverride(transform.Nop)))
	for lines.Scan() {
		if line, _, _ := strings.Cut(strings.TrimSpace(lines.Text()), "\r"); line != "" {
			return strings.TrimSpace(line), nil
		}
	}
	return "", lines.Err()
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
