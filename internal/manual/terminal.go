package manual

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// ForTerminal returns the page with a text that reads well at that width. Links become numbers,
// and each section ends with the commands that show their targets.
func (p Page) ForTerminal(width int) Page {
	if p.part == nil {
		return p
	}
	r := &renderer{part: p.part, width: width}
	for lines := p.part.lines; len(lines) > 0; {
		lines = lines[r.block(lines):]
	}
	r.listLinks()
	if p.part.anchor != "" {
		r.add(fmt.Sprintf("The whole page: %s help %s\n", p.part.book.program, p.part.whole.name))
	}
	if p.part.summary != "" {
		r.add(p.part.summary + "\n")
	}
	p.Text = strings.TrimSuffix(strings.Join(r.blocks, "\n"), "\n")
	return p
}

// renderer turns the Markdown that the manual uses into plain text.
type renderer struct {
	part   *part
	width  int
	blocks []string // each ends with a newline
	links  []string // of the present section
}

func (r *renderer) add(block string) { r.blocks = append(r.blocks, block) }

const codeIndent = "    "

var listItem = lazyregexp.New(`^ *(\*|\d+\.) `)

// block renders the block that lines begin with, and returns how many lines it has.
func (r *renderer) block(lines []string) int {
	// until counts the first line, and those after it up to the one that ends the block.
	until := func(ends func(string) bool) int {
		i := slices.IndexFunc(lines[1:], ends)
		if i < 0 {
			return len(lines)
		}
		return i + 1
	}
	first, n := lines[0], 1
	switch {
	case strings.HasPrefix(strings.TrimSpace(first), fence):
		n = until(func(line string) bool { return strings.TrimSpace(line) == fence })
		r.code(strings.Trim(first, "` "), lines[1:n])
		n = min(n+1, len(lines))
	case strings.TrimSpace(first) == "" || isMarkup(first):
	case heading.MatchString(first):
		r.heading(first)
	case strings.HasPrefix(first, "|"):
		n = until(func(line string) bool { return !strings.HasPrefix(line, "|") })
		r.table(lines[:n])
	case strings.HasPrefix(first, codeIndent):
		n = until(func(line string) bool { return !strings.HasPrefix(line, codeIndent) })
		r.add(strings.Join(lines[:n], "\n") + "\n")
	default:
		n = until(func(line string) bool {
			return line == "" || isMarkup(strings.TrimSpace(line)) || strings.HasPrefix(line, "|") || heading.MatchString(line)
		})
		r.prose(lines[:n])
	}
	return n
}

func (r *renderer) heading(line string) {
	r.listLinks()
	m := heading.FindStringSubmatch(line)
	title := plain(m[2])
	rule := "-"
	if len(m[1]) > r.part.level+1 {
		rule = "."
	}
	r.add(title + "\n" + strings.Repeat(rule, utf8.RuneCountInString(title)) + "\n")
}

// code never breaks a line. Files and here-documents get no indent, so that they can be pasted.
func (r *renderer) code(language string, lines []string) {
	text := strings.Join(lines, "\n")
	if !slices.Contains([]string{"yaml", "ini", "toml"}, language) && !strings.Contains(text, "<<") && !strings.HasPrefix(text, "#!") {
		text = codeIndent + strings.ReplaceAll(text, "\n", "\n"+codeIndent)
	}
	r.add(text + "\n")
}

// prose renders a paragraph, or the items of a list.
func (r *renderer) prose(lines []string) {
	var b strings.Builder
	for len(lines) > 0 {
		n := slices.IndexFunc(lines[1:], listItem.MatchString) + 1
		if n == 0 {
			n = len(lines)
		}
		marker := listItem.FindString(lines[0])
		text := strings.TrimPrefix(strings.Join(lines[:n], " "), marker)
		b.WriteString(r.wrap(marker, strings.Repeat(" ", len(marker)), r.inline(text)))
		lines = lines[n:]
	}
	r.add(b.String())
}

// table aligns the columns if they fit. Otherwise each row becomes a paragraph of labelled lines.
func (r *renderer) table(lines []string) {
	const gap = 2
	var rows [][]string
	var widths []int
	for _, line := range slices.DeleteFunc(slices.Clone(lines), tableRule.MatchString) {
		row := cells(line)
		for i := range row {
			row[i] = r.inline(row[i])
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i])+gap)
		}
		rows = append(rows, row)
	}
	total := 0
	for _, width := range widths {
		total += width
	}
	if total > r.width {
		for _, row := range rows[1:] {
			r.record(rows[0], row)
		}
		return
	}
	var b strings.Builder
	for _, row := range rows {
		line := "  "
		for i, cell := range row {
			line += fmt.Sprintf("%-*s", widths[i], cell)
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	r.add(b.String())
}

func (r *renderer) record(header, row []string) {
	var b strings.Builder
	for i, cell := range row {
		if cell == "" {
			continue
		}
		if i < len(header) && header[i] != "" {
			cell = header[i] + ": " + cell
		}
		indent := "    "
		if i == 0 {
			indent = "  "
		}
		b.WriteString(r.wrap(indent, "      ", cell))
	}
	r.add(b.String())
}

// unbroken matches a word, or a piece of code with what touches it.
var unbroken = lazyregexp.New("(?:`[^`]*`|\\S)+")

// wrap breaks text between words, but not within code, which people copy.
// The first line begins with first, and the others with rest.
func (r *renderer) wrap(first, rest, text string) string {
	var b strings.Builder
	line, empty := first, true
	for _, word := range unbroken.FindAllString(text, -1) {
		switch {
		case empty:
			line += word
		case utf8.RuneCountInString(line+" "+word) > r.width:
			b.WriteString(line + "\n")
			line = rest + word
		default:
			line += " " + word
		}
		empty = false
	}
	return b.String() + line + "\n"
}

// inline numbers the links of a text, and removes its other markup.
func (r *renderer) inline(text string) string {
	return plain(link.ReplaceAllStringFunc(text, func(found string) string {
		m := link.FindStringSubmatch(found)
		target := r.resolve(m[2])
		if !slices.Contains(r.links, target) {
			r.links = append(r.links, target)
		}
		return fmt.Sprintf("%s[%d]", m[1], slices.Index(r.links, target)+1)
	}))
}

// resolve says how a person at a terminal gets to the target of a link.
func (r *renderer) resolve(target string) string {
	if strings.Contains(target, "://") {
		return target
	}
	b := r.part.book
	file, anchor, _ := strings.Cut(target, "#")
	if file == "" {
		file = path.Base(r.part.file)
	}
	file = path.Join(path.Dir(r.part.file), file)
	p := b.parts[strings.TrimSuffix(file+"#"+anchor, "#")]
	switch {
	case p != nil:
		return b.program + " help " + p.fullName()
	case strings.HasSuffix(file, "commands.md") && anchor != "":
		return strings.ReplaceAll(anchor, "-", " ") + " --help"
	case file == "reference/commands.md":
		return b.program + " --help"
	case file == "reference/gateway-commands.md":
		return b.program + " gateway --help"
	}
	return path.Join("doc", file) + " in the source code"
}

func (r *renderer) listLinks() {
	if len(r.links) == 0 {
		return
	}
	var b strings.Builder
	for i, target := range r.links {
		fmt.Fprintf(&b, "  [%d] %s\n", i+1, target)
	}
	r.add(b.String())
	r.links = nil
}
