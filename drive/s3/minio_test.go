package s3

import (
	"net/http"
	"testing"
)

// test/minio compares these answers with a real MinIO's.
func TestAnswersAsMinIODoes(t *testing.T) {
	s := serve(t)
	etag := *s.put("a", "honey")
	for _, feature := range []string{"accelerate", "logging", "notification"} {
		s.same(s.signed("GET /pot?"+feature, "")[:3], "200")
	}
	s.same(s.signed("GET /pot?replication", ""), "ReplicationConfigurationNotFoundError")
	s.same(s.signed("GET /pot/a?retention", ""), "InvalidRequest")
	s.same(s.signed("GET /pot/a?legal-hold", ""), "InvalidRequest")
	s.same(s.signed("GET /pot/a", "", "Range", "bytes=0-0,2-3"), "200 honey")
	s.same(s.signed("GET /pot/a", "", "Range", "lines=1-2"), "200 honey")
	for header, r := range map[string]*http.Request{
		"Last-Modified": s.request("GET /pot/a", "", "If-None-Match", etag),
		"Etag":          s.request("PUT /pot/b", "", copySource, "pot/a"),
	} {
		resp := must(s.web.Client().Do(s.sign(r)))
		resp.Body.Close()
		if resp.Header.Get(header) == "" {
			t.Errorf("%s %s: %s without %s", r.Method, r.URL.Path, resp.Status, header)
		}
	}
}
