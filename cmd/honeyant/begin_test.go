package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestHelpAndTheReadmeBeginAlike(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	first := regexp.MustCompile(`(?m)^bin/(honeyant \w+)`).FindSubmatch(readme)
	if first == nil {
		t.Fatal("the README runs no command")
	}
	if help := newRoot().Long; !strings.Contains(help, string(first[1])) {
		t.Errorf("the README begins with %s, and the help says:\n%s", first[1], help)
	}
}
