package minio

import (
	"crypto/md5"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
)

// generator makes requests for a few keys, so that they meet each other's objects. No key is the
// directory of another: requests.txt has those.
type generator struct{ *rand.Rand }

var (
	directories = []string{"", "", "a/", "a/b/", "a-b/", "a b/c/", "写真/"}
	names       = []string{"f", "f.txt", "f-1", "f 2", "g+h", "100%25", "ü=1"}
	contents    = []string{"honey", "wax", "royal jelly and pollen"}
)

func (g generator) pick(from ...string) string { return from[g.IntN(len(from))] }

// maybe returns one of the texts in one of three cases.
func (g generator) maybe(from ...string) string {
	if g.IntN(3) > 0 {
		return ""
	}
	return g.pick(from...)
}

func (g generator) key() string { return g.pick(directories...) + g.pick(names...) }

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

func (g generator) object() string {
	return "/random/" + strings.ReplaceAll(escape(g.key()), "%2F", "/")
}

func etag(content string) string { return fmt.Sprintf(`"%x"`, md5.Sum([]byte(content))) }

func (g generator) description() string {
	return " | Content-Type: " + g.pick("text/plain", "image/png") + g.maybe(" | Cache-Control: max-age=60", " | Content-Language: ja") +
		g.maybe(" | X-Amz-Meta-Colour: gold", " | X-Amz-Meta-Size: 1 2") + g.maybe(" | X-Amz-Tagging: a=1", " | X-Amz-Tagging: b=2")
}

func (g generator) condition() string {
	return g.maybe(" | If-Match: "+etag(g.pick(contents...)), " | If-None-Match: "+etag(g.pick(contents...)))
}

func (g generator) list() []string {
	line := "GET /random?prefix=" + escape(g.pick(append(directories, "a", "f", "a/f", "parts/", "none/")...)) + g.maybe("&delimiter=/") + g.maybe("&encoding-type=url")
	return []string{line + g.pick("&list-type=2"+g.maybe("&max-keys=1", "&max-keys=3"), "")}
}

// next returns a request, or the three of an upload in parts.
func (g generator) next() []string {
	object, content := g.object(), g.pick(contents...)
	switch g.IntN(12) {
	case 0, 1, 2:
		return []string{"PUT " + object + g.description() + g.maybe(" | If-None-Match: *") + " < " + content}
	case 3, 4:
		return []string{g.pick("GET ", "HEAD ") + object + g.pick(g.condition(), g.maybe(" | Range: bytes=1-3", " | Range: bytes=-4", " | Range: bytes=4-"))}
	case 5:
		return []string{"DELETE " + object}
	case 6:
		return []string{"PUT " + object + " | X-Amz-Copy-Source: " + g.object() + g.maybe(" | X-Amz-Metadata-Directive: REPLACE | Content-Type: text/css")}
	case 7:
		return []string{fmt.Sprintf("POST /random?delete < <Delete><Object><Key>%s</Key></Object><Object><Key>none/%s</Key></Object></Delete>", g.key(), g.key())}
	case 8:
		return []string{g.pick("GET ", "GET ", "DELETE ") + object + "?tagging"}
	case 9:
		object = "/random/parts/" + g.pick("f", "g") // never a copy's source, whose ETag would differ
		return []string{"POST " + object + "?uploads" + g.description(), "PUT " + object + "?partNumber=1&uploadId=$upload < " + content,
			"POST " + object + "?uploadId=$upload < <CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag(content) + "</ETag></Part></CompleteMultipartUpload>"}
	}
	return g.list()
}
