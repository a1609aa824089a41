// This file parses .htaccess as Apache 2.4 with all modules would, at a bounded cost. Where Apache
// would refuse a file, the readable part still applies.

package htaccess

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
)

const (
	maxDepth   = 32
	maxPattern = 8 << 10
	// matchDeadline bounds a pattern that backtracks, as all of Apache's do.
	matchDeadline = time.Second

	// The weights are bytes of memory, roughly: of a line, of a word, and of a pattern with each of
	// its characters.
	lineWeight, wordWeight, patternWeight, characterWeight = 200, 50, 1000, 50
)

type pattern func(text string) (bool, error)

// directive is a line, or a section with its lines.
type directive struct {
	file    string
	line    int
	written string // its name as it stands there
	name    string // in lower case; that of a section begins with <
	args    []string
	inside  []*directive

	pattern pattern // nil if it has none, or that cannot be read
	negated bool
	hosts   []netip.Prefix
}

// arg returns an argument in lower case, or "".
func (d *directive) arg(i int) string {
	if i >= len(d.args) {
		return ""
	}
	return strings.ToLower(d.args[i])
}

func parse(file, text string) parsed {
	p := parsed{text: text, weight: lineWeight + len(file) + 2*len(text)}
	refused := p
	if strings.Contains(text, "\x00") {
		refused.err = fmt.Errorf("%s is no text; save it as UTF-8", file)
		return refused
	}
	open := []*directive{{}} // the file, and the sections that have not ended
	lines := strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n")
	for at := 0; at < len(lines); {
		d := &directive{file: file, line: at + 1}
		var line string
		line, at = joined(lines, at)
		switch {
		case line == "" || line[0] == '#':
			continue
		case strings.HasPrefix(line, "</"):
			open = open[:max(len(open)-1, 1)]
			continue
		}
		d.read(line)
		p.weight += lineWeight + wordWeight*len(d.args)
		if d.pattern != nil {
			p.weight += patternWeight + characterWeight*len(line)
		}
		parent := open[len(open)-1]
		parent.inside = append(parent.inside, d)
		if line[0] == '<' {
			open = append(open, d)
		}
		if len(open) > maxDepth || p.weight > maxWeight {
			refused.err = fmt.Errorf("%s: %w", file, errLarge)
			return refused
		}
	}
	p.directives = resolve(open[0].inside)
	return p
}

// joined returns a line with those that continue it, and the index of the next.
func joined(lines []string, at int) (_ string, next int) {
	var whole strings.Builder
	for more := true; more && at < len(lines); at++ {
		var part string
		part, more = strings.CutSuffix(strings.TrimSuffix(lines[at], "\r"), `\`)
		whole.WriteString(part)
	}
	return strings.TrimSpace(whole.String()), at
}

func (d *directive) read(line string) {
	if end := strings.LastIndexByte(line, '>'); line[0] == '<' && end > 0 {
		line = line[:end]
	}
	all := words(line)
	d.written, d.args = all[0], all[1:]
	d.name = strings.ToLower(d.written)
	switch {
	case d.name == "<files" && d.arg(0) == "~":
		d.compile(1, false)
	case d.name == "<files" && len(d.args) > 0:
		d.pattern = compile(fromWildcards(d.args[0]), false)
	case d.name == "<filesmatch":
		d.compile(0, false)
	case d.name == "redirectmatch" && refusals[d.arg(0)] != 0:
		d.compile(1, false)
	case d.name == "rewriterule":
		d.compile(0, d.hasFlag("nc", "nocase"))
	case d.name == "rewritecond" && (d.arg(0) == requestURI || d.testsFile()):
		d.compile(1, d.hasFlag("nc", "nocase"))
	case d.name == "require", d.name == "allow", d.name == "deny":
		d.hosts = networks(d.args)
	}
}

// words splits at blanks outside quotes. Backslashes stay, since most words are patterns.
func words(line string) (all []string) {
	for line != "" {
		start, ends := 0, " \t"
		if line[0] == '"' || line[0] == '\'' {
			start, ends = 1, line[:1]
		}
		end := start
		for end < len(line) && !strings.Contains(ends, line[end:end+1]) {
			if line[end] == '\\' {
				end++
			}
			end = min(end+1, len(line))
		}
		all = append(all, line[start:end])
		line = strings.TrimLeft(line[min(end+1, len(line)):], " \t")
	}
	return all
}

func (d *directive) compile(i int, anyCase bool) {
	if i >= len(d.args) {
		return
	}
	text := d.args[i]
	if strings.HasPrefix(d.name, "rewrite") {
		text, d.negated = strings.CutPrefix(text, "!")
	}
	if d.name == "rewritecond" && strings.IndexAny(text, "<>-") == 0 { // a comparison
		return
	}
	if exact, ok := strings.CutPrefix(text, "="); ok && d.name == "rewritecond" {
		text = "^" + regexp2.Escape(exact) + "$"
	}
	d.pattern = compile(text, anyCase)
}

// compile prefers Go's patterns, on which a visitor's path cannot take long. But those have no
// lookahead, and take much memory for counted repeats and Unicode's classes.
func compile(text string, anyCase bool) pattern {
	if len(text) > maxPattern {
		return nil
	}
	if anyCase {
		text = "(?i)" + text
	}
	text = "(?s)" + text // as in Apache, a newline in a name is no end
	if !strings.Contains(text, "{") && !strings.Contains(strings.ToLower(text), `\p`) {
		if linear, err := regexp.Compile(text); err == nil {
			return func(text string) (bool, error) { return linear.MatchString(text), nil }
		}
	}
	backtracking, err := regexp2.Compile(text, regexp2.RE2)
	if err != nil {
		return nil
	}
	backtracking.MatchTimeout = matchDeadline
	return backtracking.MatchString
}

var wildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".", `\[!`, "[^", `\[\^`, "[^", `\[`, "[", `\]`, "]")

func fromWildcards(name string) string { return "^" + wildcards.Replace(regexp2.Escape(name)) + "$" }

// networks returns the words that are addresses: 10.1.2.3, 10.1, 10.1.0.0/16, 10.1.0.0/255.255.0.0.
func networks(words []string) (all []netip.Prefix) {
	for _, word := range words {
		text, bits, masked := strings.Cut(strings.TrimSuffix(word, "."), "/")
		if parts := strings.Count(text, ".") + 1; !masked && parts < 4 && !strings.Contains(text, ":") {
			text += strings.Repeat(".0", 4-parts)
			bits = strconv.Itoa(8 * parts)
		}
		address, err := netip.ParseAddr(text)
		if err != nil {
			continue
		}
		network, err := netip.ParsePrefix(text + "/" + cmp.Or(lengthOf(bits), strconv.Itoa(address.BitLen())))
		if err == nil {
			all = append(all, network)
		}
	}
	return all
}

// lengthOf turns a mask into its length, and leaves other text as it is.
func lengthOf(bits string) string {
	mask, err := netip.ParseAddr(bits)
	if err != nil {
		return bits
	}
	ones, _ := net.IPMask(mask.AsSlice()).Size()
	return strconv.Itoa(cmp.Or(ones, -1))
}

// resolve replaces the sections that depend on the server alone by their lines, or by nothing.
func resolve(directives []*directive) (all []*directive) {
	for _, d := range directives {
		d.inside = resolve(d.inside)
		var holds bool
		switch d.name {
		case "<ifmodule", "<ifdirective", "<ifsection":
			holds = !strings.HasPrefix(d.arg(0), "!")
		case "<ifdefine":
			holds = strings.HasPrefix(d.arg(0), "!")
		case "<ifversion":
			holds = isVersion(d.args)
		default:
			all = append(all, d)
		}
		if holds {
			all = append(all, d.inside...)
		}
	}
	return all
}

// isVersion judges words such as ">= 2.3" for a late Apache 2.4.
func isVersion(args []string) bool {
	if len(args) == 0 {
		return false
	}
	operator := "="
	if len(args) > 1 {
		operator = args[0]
	}
	asked := make([]int, 3)
	for i, part := range strings.SplitN(args[len(args)-1], ".", 3) {
		asked[i], _ = strconv.Atoi(part) // Apache takes no other text
	}
	sign := []string{"<", "=", ">"}[slices.Compare([]int{2, 4, 99}, asked)+1]
	return strings.Contains(operator, sign) != strings.HasPrefix(operator, "!")
}
