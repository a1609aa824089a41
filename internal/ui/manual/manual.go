// Package manual is a small manual that is built into a program: pages are found by their names,
// and by words in English and Japanese, without a network. Standard library only.
package manual

import (
	"cmp"
	"io/fs"
	"slices"
	"strings"
	"unicode"
)

// Manual is a set of pages.
type Manual []Page

// Page is one page. A page's file begins with "# Title" and a line "Words: ..." of what people may
// look for. Its text has error messages in double quotes, each on one line.
type Page struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Words string `json:"-"`
	Text  string `json:"text"`
}

// Hit is a page that a search found.
type Hit struct {
	Page  Page   `json:"page"`
	Score int    `json:"score"`
	Line  string `json:"line"` // the line that fits best
}

// Read makes pages of the files *.md, in the order of their names.
func Read(files fs.FS) (Manual, error) {
	names, err := fs.Glob(files, "*.md")
	if err != nil {
		return nil, err
	}
	var all Manual
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		all = append(all, parse(strings.TrimSuffix(name, ".md"), string(text)))
	}
	return all, nil
}

func parse(name, text string) Page {
	p := Page{Name: name}
	var body []string
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		switch {
		case p.Title == "" && strings.HasPrefix(line, "# "):
			p.Title = strings.TrimPrefix(line, "# ")
		case p.Words == "" && strings.HasPrefix(line, "Words: "):
			p.Words = strings.TrimPrefix(line, "Words: ")
		default:
			body = append(body, line)
		}
	}
	p.Text = strings.Trim(strings.Join(body, "\n"), "\n")
	return p
}

// Find answers the page of that name.
func (m Manual) Find(name string) (Page, bool) {
	for _, p := range m {
		if strings.EqualFold(p.Name, name) {
			return p, true
		}
	}
	return Page{}, false
}

// The weights of where a word is found.
const (
	inName  = 12
	inWords = 8
	inTitle = 8
	inText  = 1
	mostIn  = 5 // how often a word counts in the text

	// inMessage outweighs all the others, because most words of a pasted line mean nothing.
	inMessage = inName + inWords + inTitle + mostIn*inText + 1
)

// Search finds pages by words, best first. A word counts where it is part of another ("keep" finds
// "keep-alive"), and Japanese, which has no spaces, is looked for whole and in pairs of characters.
// Pages that quote a message which the query contains come first.
func (m Manual) Search(query string) []Hit {
	terms := split(query)
	var hits []Hit
	for _, p := range m {
		h := Hit{Page: p}
		best := 0
		for _, t := range terms {
			h.Score += t.weight * (inName*has(p.Name, t.text) + inWords*has(p.Words, t.text) + inTitle*has(p.Title, t.text) + inText*min(mostIn, count(p.Text, t.text)))
		}
		for line := range strings.Lines(p.Text) {
			n := 0
			for _, t := range terms {
				n += t.weight * has(line, t.text)
			}
			if n > best {
				best, h.Line = n, strings.TrimSpace(line)
			}
		}
		if line := p.quoting(query); line != "" {
			h.Line = line
			for _, t := range terms {
				h.Score += t.weight * inMessage
			}
		}
		if h.Score > 0 {
			hits = append(hits, h)
		}
	}
	slices.SortStableFunc(hits, func(a, b Hit) int { return cmp.Compare(b.Score, a.Score) })
	return hits
}

// quoting returns the line with the longest quoted message that the query contains, or "". A single
// word is no message.
func (p Page) quoting(query string) (found string) {
	query = strings.Join(strings.Fields(fold(query)), " ")
	longest := 0
	for line := range strings.Lines(p.Text) {
		parts := strings.Split(line, `"`)
		for i := 1; i < len(parts)-1; i += 2 {
			if m := parts[i]; len(m) > longest && len(strings.Fields(m)) > 1 && strings.Contains(query, fold(m)) {
				longest, found = len(m), strings.TrimSpace(line)
			}
		}
	}
	return found
}

type term struct {
	text   string
	weight int
}

// split makes terms out of a query.
func split(query string) []term {
	const whole, pair = 4, 1
	var terms []term
	for _, word := range strings.FieldsFunc(fold(query), func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune(`,.;:!?"'()「」『』、。`, r)
	}) {
		terms = append(terms, term{word, whole})
		runes := []rune(word)
		for i := 0; i+1 < len(runes) && len(runes) > 2; i++ {
			if ideographic(runes[i]) && ideographic(runes[i+1]) {
				terms = append(terms, term{string(runes[i : i+2]), pair})
			}
		}
	}
	return terms
}

func ideographic(r rune) bool { return unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana) }

// fold makes what means the same the same: lower case, half width.
func fold(s string) string {
	return strings.Map(func(r rune) rune {
		const fullFirst, fullLast, shift = 0xff01, 0xff5e, 0xfee0
		if r >= fullFirst && r <= fullLast {
			r -= shift
		}
		if r == '_' {
			r = '-' // client_idle is also found as client-idle
		}
		return unicode.ToLower(r)
	}, s)
}

func has(text, word string) int {
	if strings.Contains(fold(text), word) {
		return 1
	}
	return 0
}

func count(text, word string) int { return strings.Count(fold(text), word) }
