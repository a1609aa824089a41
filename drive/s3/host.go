package s3

import (
	"net/url"
	"strings"
)

const hostAdvice = "If the bucket is in the host name, set forcePathStyle, or start the gateway with --site '*.NAME' too; see: honeyant gateway help s3"

// BucketInHost returns what stands before one of the domains in a Host header, or "". The longest
// domain counts, so that one may lie within another.
func BucketInHost(host string, domains []string) (bucket string) {
	host = strings.TrimSuffix(strings.ToLower((&url.URL{Host: host}).Hostname()), ".")
	for _, domain := range domains {
		domain = strings.ToLower(domain)
		if host == domain {
			return ""
		}
		if name, ok := strings.CutSuffix(host, "."+domain); ok && (bucket == "" || len(name) < len(bucket)) {
			bucket = name
		}
	}
	return bucket
}

// address returns the URL of a path on the host that the client has asked.
func (q *request) address(path string) string {
	u := url.URL{Scheme: "https", Host: q.r.Host, Path: path}
	if q.r.TLS == nil {
		u.Scheme = "http"
	}
	return u.String()
}
