package doctor

import (
	"strings"
	"testing"
)

// A limit for requests, which is off as a rule, would end a mount with the first long wait for a
// lock.
func TestDoctorWarnsOfALimitForRequests(t *testing.T) {
	limits := map[string]string{}
	sysctl := func(name string) string { return limits[name] }
	good := Finding{Subject: "mounting", Level: Good, Text: "fine"}
	if f := checkRequests(good, sysctl); f != good {
		t.Errorf("an older kernel: %+v", f)
	}
	for text, want := range map[string]Level{"0": Good, "600": Note} {
		limits["fs/fuse/max_request_timeout"] = text
		if f := checkRequests(good, sysctl); f.Level != want || want == Note && !strings.Contains(f.Text, "600 s") {
			t.Errorf("%q: %+v", text, f)
		}
	}
}
