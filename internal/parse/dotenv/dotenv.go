// Package dotenv reads .env files as people write them for Compose, Node.js, PHP and the shell.
//
// Invariant: no value changes in silence. A dollar sign stays, unless it begins ${NAME}, and no
// error shows a value.
package dotenv

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// MaxBytes bounds a file, and the values that it expands to.
const MaxBytes = 256 << 10

const namePattern = `[A-Za-z_][A-Za-z0-9_.-]*`

var (
	validName  = lazyregexp.New(`^` + namePattern + `$`)
	assignment = lazyregexp.New(`^(?:export[ \t]+)?(` + namePattern + `)[ \t]*=`)
	comment    = lazyregexp.New(`[ \t]#.*`)
	quoted     = lazyregexp.New(`(?s)^(?:'[^']*'|"(?:[^"\\]|\\.)*")`)
	reference  = lazyregexp.New(`\$\{[^}\n]*\}`)
	escaped    = lazyregexp.New(`\\[nrt"\\$]|` + reference.String())

	escapes = map[string]string{`\n`: "\n", `\r`: "\r", `\t`: "\t", `\"`: `"`, `\\`: `\`, `\$`: "$"}

	errLarge = fmt.Errorf("it is larger than %d KiB; put large values into files", MaxBytes>>10)
)

// IsName reports whether a variable can have that name.
func IsName(name string) bool { return validName.MatchString(name) }

// Read returns the variables. Of two with one name, the later counts. A value that names one
// of the later variables, which the file itself lacks, waits for Complete.
func Read(from io.Reader, later ...string) (map[string]string, error) {
	data, err := io.ReadAll(io.LimitReader(from, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, errLarge
	}
	text, err := saved.Text(data)
	if err != nil {
		return nil, err
	}
	r := reader{rest: text, env: map[string]string{}, later: later}
	for r.skipComments(); r.rest != ""; r.skipComments() {
		read := len(text) - len(r.rest)
		if err := r.variable(); err != nil {
			return nil, fmt.Errorf("line %d: %w", 1+strings.Count(text[:read], "\n"), err)
		}
	}
	return r.env, nil
}

type reader struct {
	rest     string
	env      map[string]string
	expanded int
	later    []string
	skims    bool              // see Skim
	fixed    map[string]string // Compose's environment, which the file cannot override
}

func (r *reader) line() (line string) {
	line, r.rest, _ = strings.Cut(r.rest, "\n")
	return line
}

func (r *reader) skipComments() {
	for r.rest = strings.TrimLeft(r.rest, " \t\n"); strings.HasPrefix(r.rest, "#"); r.rest = strings.TrimLeft(r.rest, " \t\n") {
		r.line()
	}
}

func (r *reader) variable() error {
	found := assignment.FindStringSubmatch(r.rest)
	if found == nil {
		return errors.New("write NAME=value; a value of several lines needs quotes")
	}
	r.rest = r.rest[len(found[0]):]
	value, err := r.value()
	if err != nil {
		return fmt.Errorf("%s: %w", found[1], err)
	}
	if _, isFixed := r.fixed[found[1]]; !isFixed {
		r.env[found[1]] = value
	}
	return nil
}

func (r *reader) value() (string, error) {
	start := strings.TrimLeft(r.rest, " \t")
	if !strings.HasPrefix(start, `"`) && !strings.HasPrefix(start, "'") {
		return r.expand(strings.Trim(comment.ReplaceAllString(r.line(), ""), " \t"), reference)
	}
	word := quoted.FindString(start)
	if word == "" {
		return "", errors.New("its closing quote is missing")
	}
	r.rest = start[len(word):]
	if after := strings.TrimSpace(r.line()); after != "" && after[0] != '#' {
		return "", errors.New(`text follows its closing quote; put the value in double quotes, and write \" for each one in it`)
	}
	inner := word[1 : len(word)-1]
	if word[0] == '\'' {
		return inner, nil
	}
	return r.expand(inner, escaped)
}

func (r *reader) expand(text string, special *lazyregexp.Regexp) (_ string, err error) {
	if r.skims {
		return r.interpolate(text)
	}
	text = special.ReplaceAllStringFunc(text, func(word string) string {
		if plain, ok := escapes[word]; ok {
			return plain
		}
		name, fallback, hasFallback := strings.Cut(word[2:len(word)-1], ":-")
		value, known := r.env[name]
		r.expanded += len(value)
		switch {
		case r.expanded > MaxBytes:
			err = errLarge
			return ""
		case strings.Contains(fallback, "${"):
			err = errors.New("it has one ${...} inside another; write the default out, or put the value in single quotes")
		case value == "" && hasFallback:
			return fallback
		case !known && slices.Contains(r.later, name):
			return mark + name + mark
		case !known:
			err = errors.New("its ${...} names no variable above it; define that, or put the value in single quotes")
		}
		return value
	})
	return text, err
}
