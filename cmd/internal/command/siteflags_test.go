package command

import (
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/api/spec"
)

func read(words ...string) (o spec.SiteOptions, err error) {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	DefineSiteFlags(f, &o)
	return o, f.Parse(words)
}

func TestPrintedFlagsCanBeTypedAgain(t *testing.T) {
	typed, err := read("--redirect", "Bücher.org/a b/", "--spa", "--clean-urls", "--not-found", "404.html", "--header", "A: b, 'c'", "--login", "anna, otto",
		"--deadline", "90 s", "--max-upload", "1.5 GB", "--caddy", "\ufeffhandle {\r\n\trespond\t{host}\r\n\r\n}\r\n")
	want := spec.SiteOptions{
		Redirect: "https://xn--bcher-kva.org/a%20b", SPA: true, CleanURLs: true, NotFound: "/404.html", Headers: []string{"A: b, 'c'"},
		Login: []string{"anna", "otto"}, Deadline: 90, MaxUpload: 1500e6, Caddy: []string{"handle {", "respond {host}", "}"},
	}
	if err != nil || !reflect.DeepEqual(typed, want) {
		t.Fatalf("%+v, %v", typed, err)
	}
	printed := spec.Site{SiteOptions: typed}.Flags()
	words, err := exec.Command("sh", "-c", `printf '%s\n' `+printed).Output()
	if err != nil {
		t.Fatal(err)
	}
	again, err := read(strings.Split(strings.TrimSpace(string(words)), "\n")...)
	if err != nil || !reflect.DeepEqual(again, want) {
		t.Errorf("%s gives %+v, %v", printed, again, err)
	}
}

func TestSlipsAreRefused(t *testing.T) {
	for _, word := range []string{"--deadline=0s", "--deadline=300", "--max-upload=100", "--max-upload=much", "--caddy=", "--caddy=@site.caddy"} {
		if _, err := read(word); err == nil {
			t.Errorf("%s is taken", word)
		}
	}
}
