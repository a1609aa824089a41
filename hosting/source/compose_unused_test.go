package source

import (
	"strings"
	"testing"
)

func TestVariablesThatNoContainerGets(t *testing.T) {
	env := map[string]string{"A": "1$", "B": "1e3", "COMPOSE_PROFILES": "x"}
	for _, c := range []struct{ written, printed, dotEnv, want string }{
		{written: "{image: a} # ${A}", want: "A B"},
		{written: "{image: 'a:${A:-1}', command: echo $B}"},
		{written: "{command: echo $$A $$$B}", want: "A"},
		{written: "{environment: [A], build: {args: {B: }}}"},
		{written: "{environment: {A: fixed, C: '${B}'}}", want: "A"},
		{written: "{environment: [A=fixed]}", want: "A B"},
		{written: "{env_file: .env}"},
		{written: "{env_file: other.env}", want: "A B"},
		{written: "{env_file: .env}", printed: "{environment: {A: 1$$, B: 1e3}}"},
		{written: "{env_file: .env, environment: {B: fixed}}", printed: "{environment: {A: 1$$, B: fixed}}", want: "B"},
		{written: "{environment: [B]}", dotEnv: "B=${A}"},
	} {
		const head = "services:\n  web: "
		if c.printed == "" {
			c.printed = c.written
		}
		p, err := ParseCompose([]byte(head+c.printed), env)
		if err != nil {
			t.Fatal(err)
		}
		got := p.Unused(map[string][]byte{"compose.yaml": []byte(head + c.written)}, []byte(c.dotEnv))
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s leaves %q unused, want %q", c.written, got, c.want)
		}
	}
}
