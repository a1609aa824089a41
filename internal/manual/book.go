package manual

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// book is a tree of Markdown pages that link to each other.
type book struct {
	program string           // as people call it
	parts   map[string]*part // by file, or by file#anchor
}

// part is a whole file of a book, or what stands under one of its headings.
type part struct {
	book    *book
	whole   *part    // itself, for a file
	file    string   // such as guides/trash.md
	anchor  string   // "" for a file
	level   int      // of its heading
	title   string   // in Markdown
	lines   []string // after the heading, with all subsections
	own     int      // how many of the lines come before the first subsection
	name    string   // "" for a section that is no topic
	former  []string // the files whose text has moved here
	words   string
	summary string // in Japanese
	ownText string // without markup, once a search has needed it
}

// Files is the manual's Markdown, in a program that imports package doc.
var Files fs.FS

// ReadBook makes a page of each Markdown file and of each of its sections. The result is not safe
// for concurrent use.
//
// A file is named without its directory and extension, unless taken reports that this name means
// something else. A section is named PAGE#ANCHOR. A topic gives either one another name: topics has
// a heading "## NAME" for each, and then "Shows: doc/FILE#ANCHOR", "Words: ..." and a summary.
func ReadBook(program string, files fs.FS, topics string, taken func(name string) bool) (Manual, error) {
	b := &book{program: program, parts: map[string]*part{}}
	var all []*part
	err := fs.WalkDir(files, ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(file) != ".md" {
			return err
		}
		text, err := fs.ReadFile(files, file)
		if err != nil {
			return err
		}
		parts := b.add(file, string(text))
		if len(parts) == 0 || parts[0].level != 1 {
			return fmt.Errorf("%s does not begin with a title", file)
		}
		parts[0].name = baseName(file)
		if taken(parts[0].name) {
			parts[0].name = strings.TrimSuffix(file, ".md")
		}
		all = append(all, parts...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = b.addTopics(topics)
	if err != nil {
		return nil, err
	}
	err = b.addFormerPages(files)
	if err != nil {
		return nil, err
	}
	var m Manual
	for _, p := range all {
		m = append(m, Page{Name: p.fullName(), Title: plain(p.title), Words: p.words, Text: strings.Join(p.lines, "\n"), part: p})
	}
	return m, nil
}

var (
	heading     = lazyregexp.New(`^(#+) (.*)`)
	notInAnchor = lazyregexp.New(`[^\pL\d _-]`)
)

// anchorOf returns the name that GitHub gives to a heading.
func anchorOf(title string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// add divides a file at its headings. The first part is the whole file.
func (b *book) add(file, text string) (parts []*part) {
	var open []*part // the parts that the line belongs to, outermost first
	fenced := false
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, fence) {
			fenced = !fenced
		}
		m := heading.FindStringSubmatch(line)
		isHeading := m != nil && !fenced
		if isHeading {
			open = slices.DeleteFunc(open, func(p *part) bool { return p.anchor != "" && p.level >= len(m[1]) })
		}
		for _, p := range open {
			p.lines = append(p.lines, line)
		}
		if !isHeading {
			if len(open) > 0 {
				open[len(open)-1].own++
			}
			continue
		}
		p := &part{book: b, file: file, level: len(m[1]), title: m[2]}
		parts, open = append(parts, p), append(open, p)
		p.whole = parts[0]
		if p != p.whole {
			p.anchor = anchorOf(p.title)
		}
		if b.parts[p.address()] == nil { // of equal headings, links mean the first
			b.parts[p.address()] = p
		}
	}
	return parts
}

func (b *book) addTopics(topics string) error {
	for _, topic := range strings.Split(topics, "\n## ")[1:] {
		lines := strings.Split(strings.TrimSpace(topic), "\n")
		if len(lines) != 4 {
			return fmt.Errorf("the topic %s needs three lines: Shows, Words and a summary", lines[0])
		}
		p := b.parts[strings.TrimPrefix(lines[1], "Shows: doc/")]
		if p == nil {
			return fmt.Errorf("the topic %s shows no page or heading of the manual: %s", lines[0], lines[1])
		}
		p.name, p.words, p.summary = lines[0], strings.TrimPrefix(lines[2], "Words: "), lines[3]
	}
	return nil
}

func baseName(file string) string {
	if file == "README.md" {
		return "index"
	}
	return strings.TrimSuffix(path.Base(file), ".md")
}

func (p *part) address() string { return strings.TrimSuffix(p.file+"#"+p.anchor, "#") }

func (p *part) fullName() string {
	if p.name != "" {
		return p.name
	}
	return p.whole.name + "#" + p.anchor
}

// answersTo accepts each way to write the file: far, far-copies, guides/far-copies, and the path
// in the repository, as links and older messages have it.
func (p *part) answersTo(name string) bool {
	file, anchor, _ := strings.Cut(name, "#")
	file = strings.TrimSuffix(strings.TrimPrefix(file, "doc/"), ".md")
	return anchor == p.anchor && (file == p.whole.name || file == baseName(p.file) || file+".md" == strings.ToLower(p.file))
}

// searched returns what a search looks at. It leaves out the subsections, which are found alone.
func (p *part) searched() (name, text string) {
	name = p.name
	if p == p.whole {
		name += " " + baseName(p.file)
	}
	if p.ownText == "" {
		p.ownText = withoutMarkup(p.lines[:p.own]) + p.summary
	}
	return name, p.ownText
}

func withoutMarkup(lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		switch {
		case isMarkup(line):
		case strings.HasPrefix(line, "|"):
			b.WriteString(plain(strings.Join(cells(line), " - ")) + "\n")
		default:
			b.WriteString(plain(line) + "\n")
		}
	}
	return b.String()
}

// Group is a list of pages under a title.
type Group struct {
	Title string
	Pages Manual
}

// Contents lists the pages by their directories. Of sections it has only the topics, which come
// first, with the index and all pages that belong to no book.
func (m Manual) Contents() []Group {
	titles := []string{"", "Guides", "Access", "Tools", "Reference"}
	groups := make([]Group, len(titles))
	for _, p := range m {
		if p.part != nil && p.part.name == "" {
			continue
		}
		i := 0
		if p.part != nil && p.part.anchor == "" {
			i = max(0, slices.IndexFunc(titles, func(title string) bool { return strings.EqualFold(title, path.Dir(p.part.file)) }))
		}
		groups[i] = Group{Title: titles[i], Pages: append(groups[i].Pages, p)}
	}
	for _, g := range groups {
		sort.Slice(g.Pages, func(i, j int) bool { return g.Pages[i].Name < g.Pages[j].Name })
	}
	return slices.DeleteFunc(groups, func(g Group) bool { return len(g.Pages) == 0 })
}

// Guide returns the name of the book's page about a command or another page, if that took its name.
func (m Manual) Guide(subject string) (name string, ok bool) {
	for _, p := range m {
		if p.part != nil && p.part.anchor == "" && baseName(p.part.file) == subject && p.Name != subject {
			return p.Name, true
		}
	}
	return "", false
}
