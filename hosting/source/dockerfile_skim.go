// This file reads a Dockerfile's build arguments, and the ports of its last stage. The built image
// does not tell those ports from its base image's. Judging the file is left to the engine.

package source

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// longestValue bounds a variable, which could otherwise double with each line.
const longestValue = 256

var (
	escapeDirective = lazyregexp.New("(?i)^(#\\s*(syntax|check)\\s*=.*\n)*#\\s*escape\\s*=\\s*`")
	dockerfileWord  = lazyregexp.New(`(\\.|"(\\.|[^"\\])*"|'[^']*'|\S)+`)
	hereDocument    = lazyregexp.New(`^\d*<<-?([^<]+)$`)
	portReference   = lazyregexp.New(`^"?\$\{?PORT\b`)
)

// ImagePlan is what a Dockerfile says about its image.
type ImagePlan struct {
	// Arguments has those of the application's variables that any stage declares with ARG.
	Arguments map[string]string

	last *buildStage
}

type buildStage struct {
	base      string // the name of an image
	variables map[string]string
	exposed   []string // such as "80/tcp"
	takesPort bool     // it exposes $PORT, to which it gives no value
}

// SkimDockerfile takes the application's variables, and the value of --port or 0.
func SkimDockerfile(text []byte, env map[string]string, asked int) *ImagePlan {
	given := map[string]string{}
	maps.Copy(given, env)
	delete(given, "PORT") // the port may follow from the Dockerfile's own default
	if asked != 0 {
		given["PORT"] = fmt.Sprint(asked)
	}
	global := &buildStage{variables: map[string]string{}}
	p := &ImagePlan{Arguments: map[string]string{}, last: global}
	stages := map[string]*buildStage{}
	for _, words := range instructions(string(text)) {
		switch verb, rest := strings.ToUpper(words[0]), words[1:]; verb {
		case "FROM":
			p.last = beginStage(rest, global, stages)
		case "ARG":
			p.declare(rest, given, global)
		case "ENV":
			p.last.assign(rest)
		case "EXPOSE":
			p.last.expose(rest)
		}
	}
	return p
}

// instructions returns the words of each, without comments and here-documents.
func instructions(text string) (all [][]string) {
	text = strings.TrimPrefix(text, "\ufeff")
	escape := `\`
	if escapeDirective.MatchString(text) {
		escape = "`"
	}
	var joined strings.Builder
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		line := strings.TrimRight(lines[0], " \t\r")
		lines = lines[1:]
		if line == "" || strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		line, continues := strings.CutSuffix(line, escape)
		joined.WriteString(line)
		if continues && len(lines) > 0 {
			continue
		}
		if words := dockerfileWord.FindAllString(joined.String(), -1); len(words) > 1 {
			all = append(all, words)
			lines = skipHereDocuments(words, lines)
		}
		joined.Reset()
	}
	return all
}

func skipHereDocuments(words, lines []string) []string {
	for _, word := range words {
		if m := hereDocument.FindStringSubmatch(word); m != nil {
			isEnd := func(line string) bool { return strings.TrimSpace(line) == strings.Trim(m[1], `"'`) }
			lines = lines[slices.IndexFunc(lines, isEnd)+1:] // without an end, it was a shift
		}
	}
	return lines
}

// beginStage goes on from an earlier stage, if that is the base.
func beginStage(words []string, global *buildStage, stages map[string]*buildStage) *buildStage {
	words = slices.DeleteFunc(words, func(word string) bool { return strings.HasPrefix(word, "--") })
	s := &buildStage{variables: map[string]string{}}
	if len(words) == 0 {
		return s
	}
	s.base = global.expand(words[0])
	if base := stages[strings.ToLower(s.base)]; base != nil {
		s = &buildStage{base.base, maps.Clone(base.variables), slices.Clone(base.exposed), base.takesPort}
	}
	if len(words) == 3 { // IMAGE AS NAME
		stages[strings.ToLower(words[2])] = s
	}
	return s
}

func (p *ImagePlan) declare(words []string, given map[string]string, global *buildStage) {
	for _, word := range words {
		name, usual, _ := strings.Cut(word, "=")
		value, isGiven := given[name]
		if isGiven {
			p.Arguments[name] = value
		}
		p.last.variables[name] = cmp.Or(value, p.last.expand(usual), global.variables[name], p.last.variables[name])
	}
}

func (s *buildStage) expand(word string) string {
	value := dotenv.Interpolate(strings.Trim(word, `"'`), s.variables)
	return value[:min(len(value), longestValue)]
}

func (s *buildStage) assign(words []string) {
	if !strings.Contains(words[0], "=") { // the older form, NAME VALUE
		words = []string{words[0] + "=" + strings.Join(words[1:], " ")}
	}
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		s.variables[name] = s.expand(value)
	}
}

func (s *buildStage) expose(words []string) {
	for _, word := range words {
		value := s.expand(word)
		s.exposed = append(s.exposed, strings.Fields(value)...)
		s.takesPort = s.takesPort || portReference.MatchString(word) && (value == "" || value[0] == '/')
	}
}

// Base returns the image on which the last stage is built.
func (p *ImagePlan) Base() string { return p.last.base }

// Port returns the one on which the container serves its site, or 0 if any will do. ofImage has
// the ports that the built image exposes, which count only if the Dockerfile names none.
func (p *ImagePlan) Port(ofImage []string) (int, error) {
	if p.last.takesPort {
		return 0, nil
	}
	ports := webPorts(p.last.exposed)
	if len(ports) == 0 {
		ports = webPorts(ofImage)
	}
	usual := slices.DeleteFunc(slices.Clone(ports), func(port int) bool { return !slices.Contains(webTargets, port) })
	switch own := number(p.last.variables["PORT"]); {
	case len(ports) <= 1:
		return cmp.Or(ports...), nil
	case slices.Contains(ports, own):
		return own, nil
	case len(usual) == 1:
		return usual[0], nil
	}
	return 0, fmt.Errorf("the image exposes the ports %s. Choose the site's with --port", spec.Listed(strings.Fields(strings.Trim(fmt.Sprint(ports), "[]"))))
}

// webPorts returns the single TCP ports that may speak HTTP, in their order.
func webPorts(exposed []string) (ports []int) {
	for _, entry := range exposed {
		p := new(ComposeProject).Port("", entry)
		if p.Target != 0 && !p.UDP && !slices.Contains(otherTargets, p.Target) {
			ports = append(ports, p.Target)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
