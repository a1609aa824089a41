package source

import (
	"fmt"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func TestThePortOfADockerfile(t *testing.T) {
	const inDoubt = -1
	for _, c := range []struct {
		text, ofImage string
		want          int
	}{
		{"FROM a", "", 0},
		{"FROM nginx", "80/tcp 443/tcp 443/udp", 80},
		{"FROM a", "81/tcp 82/tcp", inDoubt},
		{"FROM nginx\nEXPOSE 8080", "80/tcp 8080/tcp", 8080},
		{"\ufefffrom a\r\nexpose 81/tcp\r\n", "", 81},
		{"FROM a\nEXPOSE 22 \\ \r\n# 80\n\n  53/udp 4000-4010 81/TCP 81", "", 81},
		{"# escape=`\nFROM a\nWORKDIR c:\\\nEXPOSE `\n81", "", 81},
		{"FROM a\n  # EXPOSE 80\nRUN echo \\\n EXPOSE 80", "", 0},
		{"FROM a\nEXPOSE 81\nRUN python3 <<-'END'\n\tfrom os import path\n\tEND\n", "", 81},
		{"FROM a\nRUN echo $((1 <<2 ))\nEXPOSE 81", "", 81},
		{"FROM a AS dev\nEXPOSE 5173\nFROM b\nCOPY --from=dev / /", "", 0},
		{"FROM --platform=x a AS Base\nEXPOSE 81\nFROM base AS dev\nEXPOSE 82\nFROM base", "", 81},
		{"FROM nginx\nEXPOSE $PORT 9090", "80/tcp 9090/tcp", 0},
		{"FROM a\nARG PORT\nEXPOSE ${PORT}/tcp", "80/tcp", 0},
		{"FROM a\nEXPOSE ${PORT:-81}", "", 81},
		{"FROM a\nENV NAME=\"a b\" PORT=\"81\"\nEXPOSE $PORT 8080", "", 81},
		{"FROM a\nENV PORT 81\nEXPOSE $PORT", "", 81},
		{"ARG WEB=81\nFROM a\nARG WEB\nEXPOSE $WEB", "", 81},
		{"FROM a\nARG GIVEN=81\nEXPOSE $GIVEN", "", 99},
		{"FROM a\nEXPOSE 8080\nEXPOSE 8081", "", 8080},
		{"FROM a\nEXPOSE 3000 8080", "", inDoubt},
		{"FROM\nFROM --x\nENV =\nARG =\nENV A=a" + strings.Repeat("\nENV A=$A$A", 99) + "\nEXPOSE ${ \\", "", 0},
	} {
		got, err := SkimDockerfile([]byte(c.text), map[string]string{"GIVEN": "99", "PORT": "1"}, 0).Port(strings.Fields(c.ofImage))
		if err != nil && strings.Contains(err.Error(), "--port") {
			got = inDoubt
		}
		if got != c.want {
			t.Errorf("%q with %q: %d, want %d: %v", c.text, c.ofImage, got, c.want, err)
		}
	}
}

func TestABuildGetsOnlyDeclaredVariables(t *testing.T) {
	const text = "ARG TAG\nFROM a:$TAG\narg ONE=x \\\n TWO UNSET PORT\n# ARG KEY\nENV KEY=$KEY\nCOPY <<END /a\nARG KEY\nEND\nFROM b"
	env := map[string]string{"TAG": "1", "ONE": "", "TWO": "2", "KEY": "secret", "HTTP_PROXY": "x", "PORT": "1"}
	for asked, want := range map[int]string{0: "map[ONE: TAG:1 TWO:2]", 81: "map[ONE: PORT:81 TAG:1 TWO:2]"} {
		if got := fmt.Sprint(SkimDockerfile([]byte(text), env, asked).Arguments); got != want {
			t.Errorf("with --port %d: %s, want %s", asked, got, want)
		}
	}
}

func TestTheBuildContextFollowsDockerIgnore(t *testing.T) {
	const all = ".dockerignore Dockerfile a.md lib lib/b.md lib/deep lib/deep/c main.go"
	for lines, want := range map[string]string{
		"":                      all,
		"*.md\r\n/lib/deep\r\n": ".dockerignore Dockerfile lib lib/b.md main.go",
		"*\n!lib/deep/c":        ".dockerignore Dockerfile lib lib/deep lib/deep/c",
	} {
		r := Request{Manifest: &manifest.Manifest{}, Checkout: Checkout{DockerIgnore: []byte(lines)}}
		for name := range strings.FieldsSeq(all) {
			r.Manifest.Entries = append(r.Manifest.Entries, manifest.Entry{Path: name})
		}
		m, err := r.BuildContext()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, e := range m.Entries {
			got = append(got, e.Path)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q leaves %q", lines, got)
		}
	}
}
