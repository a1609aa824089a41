package server

import (
	"net/http"
	"slices"
)

// misdirectedText is XML, which S3 clients show and people can read.
const misdirectedText = `<Error><Code>MisdirectedRequest</Code><Message>No site here serves this host name and path. ` +
	`If an S3 bucket is in the host name, see: honeyant gateway help s3</Message></Error>` + "\n"

// refuseMisdirected adds a last route to a server that takes uploads. Caddy answers 200 to a
// request that no site has handled, and the client would take its file for stored.
func refuseMisdirected(routes []any) []any {
	if !hasHandler(routes, "honeyant_s3", "honeyant_dav") {
		return routes
	}
	return append(routes, map[string]any{"handle": []any{map[string]any{
		"handler": "static_response", "status_code": http.StatusMisdirectedRequest, "body": misdirectedText,
		"headers": map[string]any{"Content-Type": []any{"application/xml"}},
	}}})
}

// hasHandler reports whether routes have one of these handlers, at any depth.
func hasHandler(v any, names ...string) bool {
	switch v := v.(type) {
	case map[string]any:
		name, _ := v["handler"].(string)
		return slices.Contains(names, name) || hasHandler(v["handle"], names...) || hasHandler(v["routes"], names...)
	case []any:
		return slices.ContainsFunc(v, func(inner any) bool { return hasHandler(inner, names...) })
	}
	return false
}
