package fuse

import (
	"strings"
	"testing"
)

func TestReleasesAreCompared(t *testing.T) {
	for _, c := range []struct {
		release, version string
		want             bool
	}{
		{"5.4.0-150-generic", "5.4", true}, {"6.1.0-18-amd64", "5.4", true}, {"5.10.46", "5.4", true}, {"10.0-rc1", "6.16", true},
		{"4.19.0-27-amd64", "5.4", false}, {"4.18.0-553.el8.x86_64", "5.4", false}, {"6.9.1", "6.16", false}, {"", "5.4", false}, {"rubbish", "5.4", false},
	} {
		if got := atLeast(c.release, c.version); got != c.want {
			t.Errorf("%q is at least %s: %v", c.release, c.version, got)
		}
	}
}

func TestKernelsThatTakeLateReplies(t *testing.T) {
	for _, c := range []struct{ release, signature, want string }{
		{"4.19.0-27-amd64", "", "older than 5.4"},
		{"5.4.68", "", "5.4.69"}, {"5.4.0-4-amd64", "", "5.4.69"}, {"5.7.19", "", "5.4.69"},
		{"5.4.0-26-generic", "Ubuntu 5.4.0-26.30-generic 5.4.30\n", "5.4.69"},
		{"5.4.0-150-generic", "Ubuntu 5.4.0-150.167-generic 5.4.233\n", ""},
		{"5.4.69", "", ""}, {"5.4.228-132.418.amzn2.x86_64", "", ""}, {"5.8.0", "", ""}, {"6.1.0-18-amd64", "", ""},
	} {
		if got := oldKernel(c.release, c.signature); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", c.release, got, c.want)
		}
	}
}
