package differential

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const machines = 3

// An actor is a process of a user on a machine. Machine 1 leads when a program begins.
type actor struct {
	user    string
	machine int
}

func (a actor) String() string { return fmt.Sprint(a.user, "@", a.machine) }

// A call is one use of an operation, such as "ann@2 open 0 /d/a rdwr,creat 644".
type call struct {
	actor
	name string
	args []string
}

func (a actor) calls(name string, args ...any) call {
	c := call{actor: a, name: name}
	for _, arg := range args {
		c.args = append(c.args, fmt.Sprint(arg))
	}
	return c
}

func (c call) String() string {
	return strings.Join(append([]string{c.actor.String(), c.name}, c.args...), " ")
}

func (c call) is(t trait) bool { return operations[c.name].traits&t != 0 }

// arguments returns those of a kind.
func (c call) arguments(kind string) (args []string) {
	for i, its := range strings.Fields(operations[c.name].kinds) {
		if its == kind {
			args = append(args, c.args[i])
		}
	}
	return args
}

func (c call) hasFlag(flag string) bool {
	return slices.ContainsFunc(c.arguments("flags"), func(flags string) bool {
		return slices.Contains(strings.Split(flags, ","), flag)
	})
}

// A step is one call, or two that race.
type step []call

const racesWith = " || "

func (s step) String() string {
	if len(s) == 2 {
		return s[0].String() + racesWith + s[1].String()
	}
	return s[0].String()
}

type program []step

func (p program) String() string {
	var text strings.Builder
	for _, s := range p {
		fmt.Fprintln(&text, s)
	}
	return text.String()
}

var callSyntax = regexp.MustCompile(`^(root|ann|bob)@([1-3]) (\w+)((?: [\w/:,-]+| \.)*)$`)

// parse reads what String prints. Lines that begin with # are comments. No path can contain "..",
// so a program stays in its directory.
func parse(text string) (p program, err error) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		var s step
		for _, part := range strings.SplitN(line, racesWith, 2) {
			m := callSyntax.FindStringSubmatch(part)
			if m == nil {
				return nil, fmt.Errorf("%q is not of the form USER@MACHINE CALL ARGUMENTS", part)
			}
			c := call{actor{m[1], number(m[2])}, m[3], strings.Fields(m[4])}
			op, known := operations[c.name]
			if !known {
				return nil, fmt.Errorf("%q: there is no call %s", part, c.name)
			}
			if len(c.args) != len(strings.Fields(op.kinds)) {
				return nil, fmt.Errorf("%q: %s takes: %s", part, c.name, op.kinds)
			}
			s = append(s, c)
		}
		p = append(p, s)
	}
	return p, nil
}

// shrink removes steps for as long as the program still fails: halves first, single steps last.
func shrink(p program, fails func(program) bool) program {
	for size := max(len(p)/2, 1); ; size = max(size/2, 1) {
		before := len(p)
		for end := len(p); end > 0; end -= size {
			shorter := slices.Concat(p[:max(end-size, 0)], p[end:])
			if fails(shorter) {
				p = shorter
			}
		}
		if size == 1 && len(p) == before {
			return p
		}
	}
}
