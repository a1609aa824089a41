package s3

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	xml "github.com/minio/xxml"
	"github.com/rclone/gofakes3"
)

const (
	maxCORSRules  = 100
	requestMethod = "Access-Control-Request-Method"
	askedHeaders  = "Access-Control-Request-Headers"
)

type corsRule struct {
	ID                                                        string   `xml:",omitempty" json:",omitempty"`
	AllowedOrigin, AllowedMethod, AllowedHeader, ExposeHeader []string `json:",omitempty"`
	MaxAgeSeconds                                             *uint32  `json:",omitempty"`

	Unknown []xml.Name `xml:",any" json:"-"`
}

type corsConfiguration struct {
	Rules []corsRule `xml:"CORSRule"`
}

func (r corsRule) valid() bool {
	unknownMethod := func(m string) bool { return !slices.Contains([]string{"GET", "HEAD", "PUT", "POST", "DELETE"}, m) }
	manyStars := func(pattern string) bool { return strings.Count(pattern, "*") > 1 }
	return len(r.AllowedOrigin) > 0 && len(r.AllowedMethod) > 0 && len(r.Unknown) == 0 &&
		!slices.ContainsFunc(r.AllowedMethod, unknownMethod) && !slices.ContainsFunc(slices.Concat(r.AllowedOrigin, r.AllowedHeader), manyStars)
}

// covers reports whether one of the patterns, each with one star at most, matches text.
func covers(patterns []string, text string) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		before, after, starred := strings.Cut(strings.ToLower(pattern), "*")
		rest, ok := strings.CutPrefix(text, before)
		return ok && (rest == "" && !starred || starred && strings.HasSuffix(rest, after))
	})
}

func (r corsRule) allows(origin, method, headers string) bool {
	for name := range strings.SplitSeq(headers, ",") {
		if name = strings.TrimSpace(name); name != "" && !covers(r.AllowedHeader, name) {
			return false
		}
	}
	return covers(r.AllowedOrigin, origin) && slices.Contains(r.AllowedMethod, method)
}

// allowOrigin adds the headers of the first rule that allows the request, and reports whether there
// was one. A browser asks before it logs in, so the rules are read whoever asks.
func (c *call) allowOrigin(h http.Header) bool {
	origin, method, asked := h.Get("Origin"), h.Get(requestMethod), h.Get(askedHeaders)
	method = cmp.Or(method, c.r.Method)
	if origin == "" || !isBucket(c.bucket) {
		return false
	}
	root, err := c.top.Unlimited().Sub(c.bucket)
	if err != nil {
		return false
	}
	defer root.Close()
	var rules []corsRule
	corsSetting.load(root, &rules) // without rules the browser refuses
	i := slices.IndexFunc(rules, func(r corsRule) bool { return r.allows(origin, method, asked) })
	if i < 0 {
		return false
	}
	// Credentials are never allowed: a drive on the same site has logins that the browser keeps.
	if slices.Contains(rules[i].AllowedOrigin, "*") {
		origin = "*"
	}
	headers := map[string]string{
		"Allow-Origin": origin, "Allow-Methods": strings.Join(rules[i].AllowedMethod, ", "),
		"Allow-Headers": asked, "Expose-Headers": strings.Join(rules[i].ExposeHeader, ", "),
	}
	if age := rules[i].MaxAgeSeconds; age != nil {
		headers["Max-Age"] = strconv.FormatUint(uint64(*age), 10)
	}
	for name, value := range headers {
		if value != "" {
			c.w.Header().Set("Access-Control-"+name, value)
		}
	}
	return true
}

func (c *call) preflight(allowed bool) error {
	switch {
	case c.r.Header.Get("Origin") == "" || c.r.Header.Get(requestMethod) == "":
		return refuse(gofakes3.ErrBadRequest, "OPTIONS needs Origin and %s.", requestMethod)
	case !allowed:
		return &failure{http.StatusForbidden, "AccessForbidden", "No CORS rule of the bucket allows this origin, method and these headers."}
	}
	return c.done(http.StatusOK)
}

func (c *call) getCORS() error {
	var config corsConfiguration
	if err := corsSetting.load(c.root, &config.Rules); err != nil {
		return err
	}
	if len(config.Rules) == 0 {
		return refuse(gofakes3.ErrNoSuchCORSConfiguration, "The bucket has no CORS rules.")
	}
	return c.reply("CORSConfiguration", config)
}

func (c *call) putCORS() error {
	var config corsConfiguration
	if err := c.decode(document{"CORSConfiguration", maxSetting, maxCORSRules}, &config); err != nil {
		return err
	}
	if len(config.Rules) == 0 || slices.ContainsFunc(config.Rules, func(r corsRule) bool { return !r.valid() }) {
		return refuse(gofakes3.ErrMalformedXML, "Each rule needs origins, and methods out of GET, HEAD, PUT, POST and DELETE. A pattern may have one star.")
	}
	return c.set(corsSetting, config.Rules, http.StatusOK)
}
