// The directives behind the flags that adjust a site.

package server

import (
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
)

// block returns a directive with the lines of its block, or "" if it has none.
func block(directive string, lines ...string) string {
	inside := strings.Join(lines, "")
	if inside == "" {
		return ""
	}
	return "\t" + directive + " {\n" + inside + "\t}\n"
}

// options returns the lines for all of them but --redirect.
func (s Source) options() string {
	var b strings.Builder
	for _, line := range s.Headers {
		name, value, _ := spec.Header(line)
		if value == "" {
			fmt.Fprintf(&b, "\theader %s\n", quote("-"+name))
			continue
		}
		// The first line is for the gateway's own errors. The second replaces an application's.
		fmt.Fprintf(&b, "\theader %s %s\n\theader %s %[2]s\n", quote(name), quote(value), quote(">"+name))
	}
	if len(s.Login) > 0 {
		b.WriteString("\tlogin *")
		for _, name := range s.Login {
			b.WriteString(" " + quote(name))
		}
		b.WriteString(" {\n" + option("users", s.Users) + s.siteIDs() + "\t}\n")
	}
	if s.Deadline != 0 {
		silence := fmt.Sprint(s.Deadline, "s")
		b.WriteString(block("deadlines", option("origin_header", silence), option("origin_body_idle", silence), option("origin_send_idle", silence)))
	}
	if s.MaxUpload != 0 {
		b.WriteString(block("request_body", option("max_size", fmt.Sprint(s.MaxUpload))))
	}
	return b.String() + s.pages() + s.ownLines()
}

func (s Source) pages() string {
	var clean, fallback string
	if s.CleanURLs {
		clean = "\t\tclean_urls\n"
	}
	if s.SPA {
		fallback = "/index.html"
	}
	return block("pages", clean, option("fallback", fallback), option("not_found", s.NotFound))
}

func (s Source) redirect() string { return "\tredir " + quote(s.Redirect+"{uri}") + " 308\n" }
