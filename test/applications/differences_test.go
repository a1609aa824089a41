package applications_test

import (
	"regexp"
	"strings"
)

// difference allows one fact of some answers to differ.
type difference struct {
	request        string // a pattern for a part of "METHOD path"
	fact           string // a pattern for its whole name
	apache, colony string // patterns for the whole value; $0 in the second is Apache's value
	reason         string
}

// commonDifferences hold for every application.
var commonDifferences = []difference{
	{`^GET`, factType, `text/\w+`, `$0;charset=utf-8`, "the gateway names the character set of a text file"},
	{`/\.\w`, factStatus, `200|403`, `404`, "the gateway hides all names that begin with a dot"},
	{`\.php\.\w+$`, factStatus, `200`, `404`, "the gateway sends no PHP source"},
	{`^GET .*[^/]$`, factStatus, `301`, `308`, "the gateway adds a directory's slash with 308"},
}

// hidden takes the endings of an application's files that Apache serves, but no page needs.
func hidden(endings string) difference {
	return difference{`^GET .*(` + endings + `)$`, factStatus, `200`, `404`, "the gateway serves only what sites are made of"}
}

func (d difference) covers(r request, fact, apache, colony string) bool {
	whole := func(pattern string) *regexp.Regexp { return regexp.MustCompile("^(?:" + pattern + ")$") }
	if !whole(d.fact).MatchString(fact) || !regexp.MustCompile(d.request).MatchString(r.String()) {
		return false
	}
	allowed := strings.ReplaceAll(d.colony, "$0", regexp.QuoteMeta(apache))
	return whole(d.apache).MatchString(apache) && whole(allowed).MatchString(colony)
}
