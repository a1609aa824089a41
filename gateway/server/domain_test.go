package server

import (
	"strings"
	"testing"
)

func TestTheStarOfASiteNamesABucket(t *testing.T) {
	for _, dav := range []string{"", "/srv"} {
		text, err := Source{S3: "/srv", Dav: dav, Site: []string{"s3.test", "*.s3.test", "http://*.localhost:9000", ":9001"}}.Text()
		if err != nil || !strings.Contains(string(text), "{\n\t\tdomain \"s3.test\"\n\t\tdomain \"localhost\"\n") || strings.Count(string(text), "domain") != 2 {
			t.Errorf("%v\n%s", err, text)
		}
	}
}
