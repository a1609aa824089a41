package proc

import (
	"slices"
	"testing"
)

func TestParseFlocks(t *testing.T) {
	got := parseFlocks(`1: POSIX  ADVISORY  WRITE 412 fe:00:77 0 EOF
2: FLOCK  ADVISORY  WRITE 913 00:3a:18 0 EOF
2: -> FLOCK  ADVISORY  WRITE 914 00:3a:18 0 EOF
3: FLOCK  ADVISORY  READ 20 103:01:4096 0 EOF
`)
	if want := []Flock{{913, 0, 0x3a, 18}, {20, 0x103, 1, 4096}}; !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
