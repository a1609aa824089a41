package shell

import (
	"os/exec"
	"strings"
	"testing"
)

func TestAShellReadsTheSameWords(t *testing.T) {
	words := []string{"", "/写真", "it's $HOME", "[::1]:/*", "a\n", "a\tb", "`echo no`", "\xff"}
	for c := byte(1); c < 128; c++ {
		words = append(words, string(c), "a"+string(c)+"b")
	}
	out, err := exec.Command("sh", "-c", `printf '%s\0' `+Join(words...)).Output()
	if want := strings.Join(words, "\x00") + "\x00"; err != nil || string(out) != want {
		t.Errorf("got %q, %v, want %q", out, err, want)
	}
}

func TestPlainWordsGetNoQuotes(t *testing.T) {
	const line = "honeyant --to=10.0.0.0/24,b anna@example.org:22 /写真/grün_1"
	if got := Join(strings.Fields(line)...); got != line {
		t.Errorf("got %s", got)
	}
}
