// This file splits a dump into statements as the server's own client would, so that a translation
// never touches strings, quoted names or comments. Lines keep their numbers, so the server's errors
// match the person's file.

package database

import (
	"bufio"
	"bytes"
	"io"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// flushBytes is how much of a statement with rows is held in memory.
const flushBytes = 1 << 16

// hasRows matches the statements that are passed on unseen.
var hasRows = lazyregexp.New(`(?i)^\s*(insert|replace)\s`)

// statement is one of a dump.
type statement struct {
	text []byte
	// code is as long as text. It has spaces for comments, and underscores between quotes.
	code []byte
}

// replace changes a part of the statement, and keeps that part's line breaks.
func (s *statement) replace(from, to int, with string) {
	added := append([]byte(with), bytes.Repeat([]byte("\n"), bytes.Count(s.text[from:to], []byte("\n")))...)
	s.text = bytes.Join([][]byte{s.text[:from], added, s.text[to:]}, nil)
	s.code = bytes.Join([][]byte{s.code[:from], added, s.code[to:]}, nil)
}

func (s *statement) drop() { s.replace(0, len(s.text), "") }

// group returns the text where a pattern's first group matches the code, without quotes.
func (s *statement) group(pattern *lazyregexp.Regexp) (_ string, found bool) {
	at := pattern.FindSubmatchIndex(s.code)
	if at == nil {
		return "", false
	}
	return string(bytes.Trim(s.text[at[2]:at[3]], "`\"")), true
}

// dialect is what differs between the servers' SQL.
type dialect interface {
	// step consumes at least one byte, and calls end after a statement.
	step(s *scanner)
	translate(s *statement) error
}

// scanner copies a dump, statement by statement. Its first error stops it.
type scanner struct {
	statement
	in      *bufio.Reader
	out     *bufio.Writer
	dialect dialect
	account *dumpAccount
	err     error
	isRows  bool // the beginning of this statement has been passed on
}

func (s *scanner) run() error {
	for len(s.peek(1)) > 0 {
		s.dialect.step(s)
	}
	if s.err == nil && (s.isRows || len(s.text) > 0) {
		s.end()
	}
	if s.err != nil {
		return s.err
	}
	return s.out.Flush()
}

func (s *scanner) fail(err error) {
	if s.err == nil {
		s.err = err
	}
}

// peek returns fewer bytes at the end, and none after an error.
func (s *scanner) peek(n int) []byte {
	if s.err != nil {
		return nil
	}
	next, err := s.in.Peek(n)
	if err != nil && err != io.EOF {
		s.fail(err)
		return nil
	}
	return next
}

func (s *scanner) at(text string) bool { return string(s.peek(len(text))) == text }

// isBetween reports whether the next byte would begin a statement.
func (s *scanner) isBetween() bool { return len(s.text) == 0 && !s.isRows }

// take adds bytes to the statement. Its code gets the mask in their place, unless that is 0.
func (s *scanner) take(n int, mask byte) {
	next := s.peek(n)
	if len(next) < n {
		s.fail(io.ErrUnexpectedEOF)
		return
	}
	s.text = append(s.text, next...)
	for _, b := range next {
		if mask != 0 {
			b = mask
		}
		s.code = append(s.code, b)
	}
	_, _ = s.in.Discard(n) // they are in the buffer
	crossed := len(s.text) >= flushBytes && len(s.text)-n < flushBytes
	if crossed && (s.isRows || hasRows.Match(s.code)) {
		s.isRows = true
		s.flush()
	}
}

func (s *scanner) flush() {
	_, err := s.out.Write(s.text)
	s.fail(err)
	s.text, s.code = s.text[:0], s.code[:0]
}

// plain takes a byte of code. Space between statements is passed on at once.
func (s *scanner) plain() {
	isBetween := s.isBetween()
	s.take(1, 0)
	if isBetween && len(bytes.TrimSpace(s.text)) == 0 {
		s.flush()
	}
}

// takeLine leaves the line break.
func (s *scanner) takeLine(mask byte) {
	for len(s.peek(1)) > 0 && !s.at("\n") {
		s.take(1, mask)
	}
}

func (s *scanner) lineComment() {
	isBetween := s.isBetween()
	s.takeLine(' ')
	if isBetween {
		s.fail(s.account.comment(string(bytes.TrimSpace(s.text))))
		s.flush()
	}
}

func (s *scanner) blockComment(nests bool) {
	isBetween := s.isBetween()
	s.take(2, ' ')
	for depth := 1; depth > 0 && s.err == nil; {
		switch {
		case s.at("*/"):
			depth--
			s.take(2, ' ')
		case nests && s.at("/*"):
			depth++
			s.take(2, ' ')
		default:
			s.take(1, ' ')
		}
	}
	if isBetween {
		s.flush()
	}
}

// quoted takes a string or a name, up to the same quote with which it begins.
func (s *scanner) quoted(quote string, hasEscapes bool) {
	s.take(len(quote), 0)
	special := quote[:1] + `\`
	for s.err == nil {
		ahead := s.peek(max(1, s.in.Buffered()))
		ordinary := bytes.IndexAny(ahead, special)
		switch {
		case ordinary < 0:
			s.take(max(1, len(ahead)), '_')
		case ordinary > 0:
			s.take(ordinary, '_')
		case hasEscapes && s.at(`\`), len(quote) == 1 && s.at(quote+quote):
			s.take(2, '_')
		case s.at(quote):
			s.take(len(quote), 0)
			return
		default:
			s.take(1, '_')
		}
	}
}

// end translates the statement, and passes it on.
func (s *scanner) end() {
	if !s.isRows {
		s.fail(s.dialect.translate(&s.statement))
	}
	if s.isRows || len(bytes.TrimSpace(s.text)) > 0 {
		s.account.statement(s.text)
	}
	s.isRows = false
	s.flush()
}
