package manual

import (
	"strings"
	"testing"
	"testing/fstest"
)

const pots = "# Pots\n\nA **pot** holds *honey*, and `*.lock` or `a*b`.\nSee [lids](#lids), [ants](../reference/ants.md#workers) and\n" +
	"[`pot add`](../reference/commands.md#bee-pot-add).\n\n" +
	"## Lids\n\n```\n# no heading\nbee pot close    # a line that is longer than the window\n```\n\n" +
	"* one item that is too long for one line of it\n  and goes on\n* [why](../internals/wax.md)\n\n" +
	"### Wax\n\n| a | b |\n|---|---|\n| 1 | x\\|y |\n\n" +
	"| case | result |\n|---|---|\n| full | The lid stays open until some honey is gone. |\n\n" +
	"## Files\n\n```sh\ncat <<END\nEND\n```\n"

func testBook(t testing.TB, page string) Manual {
	t.Helper()
	m, err := ReadBook("bee", fstest.MapFS{
		"guides/pots.md":    {Data: []byte(page)},
		"reference/ants.md": {Data: []byte("# Ants\n\n## Workers\n\nThey are native.\n\n## EANT: No such ant\n\nWait.\n\n## EHILL: No such ant or hill\n\nDig.\n")},
	}, "# Topics\n\n## crew\nShows: doc/"+"reference/ants.md#workers\nWords: staff\n日本語: 働き蟻\n", func(name string) bool { return name == "ants" })
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestAPageReadsWellInATerminal(t *testing.T) {
	const want = "A pot holds honey, and `*.lock` or\n`a*b`. See lids[1], ants[2] and\n`pot add`[3].\n" + `
  [1] bee help pots#lids
  [2] bee help crew
  [3] bee pot add --help

Lids
----

    # no heading
    bee pot close    # a line that is longer than the window

* one item that is too long for one line
  of it and goes on
* why[1]

  [1] doc` + `/internals/wax.md in the source code

Wax
...

  a  b
  1  x|y

  case: full
    result: The lid stays open until
      some honey is gone.

Files
-----

cat <<END
END`
	p, _ := testBook(t, pots).Find("pots")
	if got := p.ForTerminal(40).Text; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestASectionHasItsSubsectionsAndNamesItsPage(t *testing.T) {
	p, _ := testBook(t, pots).Find("pots#lids")
	text := p.ForTerminal(80).Text
	if !strings.Contains(text, "Wax\n---\n") || strings.Contains(text, "Files") || !strings.HasSuffix(text, "bee help pots") {
		t.Error(text)
	}
}

func TestNamesOfPages(t *testing.T) {
	m := testBook(t, pots)
	for name, want := range map[string]string{
		"POTS": "pots", "guides/pots": "pots", "doc/" + "guides/pots.md#wax": "pots#wax", "ants": "reference/ants",
		"ants#workers": "crew", "crew": "crew", "pots#no-heading": "", "workers": "",
	} {
		if p, _ := m.Find(name); p.Name != want {
			t.Errorf("%s finds %q, want %q", name, p.Name, want)
		}
	}
	if name, _ := m.Guide("ants"); name != "reference/ants" {
		t.Errorf("the guide to ants is %q", name)
	}
}

func TestASearchFindsSections(t *testing.T) {
	m := testBook(t, pots)
	for query, want := range map[string]string{
		"the lid stays open": "pots#wax", "staff": "crew", "働き蟻": "crew", "nativ": "crew", "nat": "", "tive": "", "the": "",
		"cp: pots: No such ant": "reference/ants#eant-no-such-ant", "No such ant or hill": "reference/ants#ehill-no-such-ant-or-hill",
	} {
		got := ""
		if hits := m.Search(query); len(hits) > 0 {
			got = hits[0].Page.Name
		}
		if got != want {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}

func TestATopicMustShowSomething(t *testing.T) {
	_, err := ReadBook("bee", fstest.MapFS{}, "\n## crew\nShows: nothing\nWords: a\nb\n", nil)
	if err == nil || !strings.Contains(err.Error(), "crew") {
		t.Error(err)
	}
}

func FuzzBook(f *testing.F) {
	f.Add(pots, "lid")
	f.Add("|---|\n```", "")
	f.Fuzz(func(t *testing.T, page, query string) {
		m := testBook(t, "# Title\n"+page)
		m.Search(query)
		for _, p := range m {
			p.ForTerminal(20)
		}
	})
}
