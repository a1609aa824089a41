// Package manual is a manual that is built into a program: pages are found by their names, and by
// words in English and Japanese, without a network. Read takes short pages of plain text, and
// ReadBook the Markdown pages of doc/. Standard library only.
package manual

import (
	"io/fs"
	"slices"
	"strings"
)

// Manual is a set of pages.
type Manual []Page

// Page is a page, or a section of one. Its text has error messages in double quotes, each on one
// line, so that a search finds them in a pasted line.
type Page struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Words string `json:"-"` // what people may look for
	Text  string `json:"text"`

	part *part // nil unless the text is Markdown from a book
}

// Read makes pages of the files *.md, in the order of their names. Each file begins with "# Title"
// and a line "Words: ...". The rest is shown as it is.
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

// Find returns the page of that name. A page of a book is also found by its file and heading.
func (m Manual) Find(name string) (Page, bool) {
	name = strings.ToLower(name)
	i := slices.IndexFunc(m, func(p Page) bool { return strings.ToLower(p.Name) == name })
	if i < 0 {
		i = slices.IndexFunc(m, func(p Page) bool { return p.part != nil && p.part.answersTo(name) })
	}
	if i < 0 {
		return Page{}, false
	}
	return m[i], true
}
