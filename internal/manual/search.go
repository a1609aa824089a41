package manual

import (
	"slices"
	"sort"
	"strings"
	"unicode"
)

// Hit is a page that a search found.
type Hit struct {
	Page  Page   `json:"page"`
	Score int    `json:"score"`
	Line  string `json:"line"` // the line that fits best
}

// The weights of where a word is found.
const (
	inName  = 12
	inWords = 12
	inTitle = 6
	inText  = 1
	mostIn  = 5 // how often a word counts in the text

	// inMessage outweighs all the others, because most words of a pasted line mean nothing.
	inMessage = inName + inWords + inTitle + mostIn*inText + 1
)

// Search finds pages by words, best first. A word counts where it begins another ("keep" finds
// "keepalive"), and Japanese, which has no spaces, is looked for whole and in pairs of characters.
// Pages that explain a message which the query contains come first.
func (m Manual) Search(query string) []Hit {
	terms := split(query)
	query = strings.Join(strings.Fields(fold(query)), " ")
	var hits []Hit
	for _, p := range m {
		hit := p.match(terms, query)
		if hit.Score > 0 {
			hits = append(hits, hit)
		}
	}
	sort.SliceStable(hits, func(i, j int) bool { return hits[i].Score > hits[j].Score })
	return hits
}

// match scores the page for a folded query and its terms.
func (p Page) match(terms []term, query string) Hit {
	name, text := p.Name, p.Text
	if p.part != nil {
		name, text = p.part.searched()
	}
	length, line := longestMessage(p.Title, text, query)
	hit := Hit{Page: p, Line: line}
	name, words, title, folded := fold(name), fold(p.Words), fold(p.Title), fold(text)
	for _, t := range terms {
		score := inName*has(name, t.text) + inWords*has(words, t.text) + inTitle*has(title, t.text) + inText*min(mostIn, count(folded, t.text))
		// "No such device or address" must win over "No such device".
		hit.Score += t.weight * (score + inMessage*length)
	}
	if hit.Score > 0 && hit.Line == "" {
		hit.Line = bestLine(text, terms)
	}
	return hit
}

// bestLine returns the first of the lines that have most of the terms.
func bestLine(text string, terms []term) (best string) {
	most := 0
	for line := range strings.Lines(text) {
		folded, n := fold(line), 0
		for _, t := range terms {
			n += t.weight * has(folded, t.text)
		}
		if n > most {
			most, best = n, strings.TrimSpace(line)
		}
	}
	return best
}

// longestMessage returns the length in words and the line of the longest message that the query
// contains. A message stands in double quotes, or after the colon of a title such as "EIO:
// Input/output error". A single word is no message. The whole query may also be a title, or the
// code after a message, as in "Bus error" (`SIGBUS`).
func longestMessage(title, text, query string) (longest int, found string) {
	consider := func(message, line string) {
		words := len(strings.Fields(message))
		if words > max(longest, 1) && strings.Contains(query, fold(message)) {
			longest, found = words, strings.TrimSpace(line)
		}
	}
	_, message, _ := strings.Cut(title, ": ")
	consider(message, title)
	if fold(title) == query {
		consider(title, title)
	}
	for line := range strings.Lines(text) {
		parts := strings.Split(line, `"`)
		for i := 1; i < len(parts)-1; i += 2 {
			consider(parts[i], line)
			if longest == 0 && strings.HasPrefix(fold(parts[i+1]), " (`"+query+"`)") {
				longest, found = 1, strings.TrimSpace(line)
			}
		}
	}
	return longest, found
}

type term struct {
	text   string
	weight int
}

// stopWords are in every question and on every page.
var stopWords = strings.Fields("a an and are can do for how i in is it my of on or the to what with")

// split makes terms out of a query.
func split(query string) []term {
	const whole, pair = 4, 1
	var terms []term
	for _, word := range strings.FieldsFunc(fold(query), func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune(`,.;:!?"'()「」『』、。`, r)
	}) {
		if slices.Contains(stopWords, word) {
			continue
		}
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

func has(text, word string) int { return min(1, count(text, word)) }

// shortWord is the length up to which a word must stand alone: "nat" is not in "native".
const shortWord = 3

// count says how often a word of the folded text begins with word.
func count(text, word string) (n int) {
	for from := 0; ; {
		i := strings.Index(text[from:], word)
		if i < 0 {
			return n
		}
		start, end := from+i, from+i+len(word)
		if !insideWord(text, start) && (len(word) > shortWord || !insideWord(text, end)) {
			n++
		}
		from = end
	}
}

// insideWord reports whether Latin letters stand on both sides of the offset i.
func insideWord(text string, i int) bool {
	letter := func(c byte) bool { return 'a' <= c && c <= 'z' }
	return i > 0 && i < len(text) && letter(text[i-1]) && letter(text[i])
}
