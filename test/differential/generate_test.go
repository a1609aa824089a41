package differential

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A generator tries its calls on ext4, and so draws mostly those that succeed.
type generator struct {
	*rand.Rand
	state
	ext4    *side
	without []string // operations that it must not use
	actors  []actor  // the first ones are on different machines
	choice  []string // operations, each as often as its weight says
	program program
}

// generate returns the program of a seed.
func generate(ext4 *side, seed uint64, steps int, without []string) program {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), state: newState(), ext4: ext4, without: without}
	for i := range machines + g.IntN(3) {
		g.actors = append(g.actors, actor{g.oneOf("root root ann bob"), i%machines + 1})
	}
	// Each program does without some operations, and so gets deeper into the others.
	for _, name := range slices.Sorted(maps.Keys(operations)) {
		if name == "open" || name == "close" || g.IntN(3) > 0 {
			g.choice = append(g.choice, slices.Repeat([]string{name}, operations[name].weight)...)
		}
	}
	ext4.begin()
	for len(g.program) < steps {
		switch n := g.IntN(1000); {
		case n < 30:
			scenarios[g.IntN(len(scenarios))](g)
		case n < 32:
			g.add(g.actor().calls(g.oneOf("restart restart crash")))
		default:
			g.addRandom()
		}
	}
	ext4.must(ext4.end())
	return g.program
}

func (g *generator) oneOf(words string) string {
	all := strings.Fields(words)
	return all[g.IntN(len(all))]
}

// actor often returns the last one, since a machine that works alone takes exclusive leases.
func (g *generator) actor() actor {
	if len(g.program) > 0 && g.IntN(2) == 0 {
		return g.program[len(g.program)-1][0].actor
	}
	return g.actors[g.IntN(len(g.actors))]
}

// add appends a step, and reports whether its last call succeeded.
func (g *generator) add(s ...call) (succeeded bool) {
	for _, c := range s {
		if slices.Contains(g.without, c.name) || !g.possible(c) {
			return false
		}
	}
	g.program = append(g.program, s)
	for _, c := range s {
		var got answer
		if !c.is(event) {
			got = g.ext4.ask(c)
		}
		g.note(c, got, nil)
		succeeded = got.Errno == 0
	}
	return succeeded
}

// addRandom tries an operation a few times. It takes most failures back, which have changed
// nothing. A lock that fails may have given up another.
func (g *generator) addRandom() {
	who, name := g.actor(), g.choice[g.IntN(len(g.choice))]
	for range 6 {
		c, before := g.draw(who, name), len(g.program)
		succeeded := g.add(c)
		if len(g.program) > before && (succeeded || c.is(locks) || c.name == "mmap" || g.IntN(12) == 0) {
			return
		}
		g.program = g.program[:before]
	}
}

// draw completes a call that has its first arguments.
func (g *generator) draw(who actor, name string, first ...any) call {
	c := who.calls(name, first...)
	for _, kind := range strings.Fields(operations[name].kinds)[len(first):] {
		c.args = append(c.args, g.argument(who, kind))
	}
	return c
}

// values are the choices for most kinds of arguments.
var values = map[string]string{
	"slot": "0 1 2 3", "target": "a b d d/a e/b", "type": "file socket", "umask": "0 0 22 77",
	"mode": "666 666 666 777 777 644 664 600 640 444 0 4777 2777 2666 6775 1777", "dirmode": "777 777 777 777 1777 2777 755 770",
	"uid": "-1 0 1001 1002", "gid": "-1 0 1001 1002 2000", "permissions": "0 4 6 7", "access": "r w x r,w",
	"time": "now omit 1000 1000 2000", "short": "0 1 2 5 20", "room": "0 4 200",
	"xattr": "one two trusted", "acl": "access default", "anyxattr": "one two trusted access default",
	"setting": "none none create replace", "renaming": "none none none noreplace exchange",
	"whence": "set cur end", "appending": "none append", "lock": "shared exclusive unlock",
	"allocating": "none keep punch,keep zero zero,keep",
}

func (g *generator) argument(who actor, kind string) string {
	switch kind {
	case "fd":
		var slots string
		for _, d := range g.open {
			if d.actor == who {
				slots += " " + d.slot
			}
		}
		if slots == "" {
			return "0"
		}
		return g.oneOf(slots)
	case "path":
		return g.directory(who) + g.oneOf("a a a a b b b c d e")
	case "dir":
		if g.IntN(5) == 0 {
			return g.oneOf("/ .")
		}
		return g.directory(who) + g.oneOf("d d d e e a")
	case "flags":
		return g.oneOf("rdonly wronly rdwr rdwr rdwr") +
			strings.TrimSuffix(","+g.oneOf("none none none creat creat creat creat,excl creat,trunc trunc append creat,append sync nofollow"), ",none")
	case "size", "offset":
		// Around a page, a frame of checksums, and the size from which copies share data.
		edge := number(g.oneOf("0 0 0 0 0 0 100 100 4096 4096 8192 65536 300000"))
		if kind == "size" {
			edge = max(edge, 10)
		}
		return fmt.Sprint(max(0, edge+number(g.oneOf("0 0 0 -1 1 7"))))
	case "tag":
		return fmt.Sprint(len(g.program))
	}
	return g.oneOf(values[kind])
}

func (g *generator) directory(who actor) string {
	switch g.IntN(12) {
	case 0, 1:
		return ""
	case 2:
		return g.argument(who, "fd") + ":"
	}
	return g.oneOf("/ / / / / / /d/ /d/ /e/ /d/e/")
}
