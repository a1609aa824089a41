package manual

import "testing"

func TestAPageKeepsTheIndentOfItsFirstLine(t *testing.T) {
	const text = "    one\n    two"
	if got := parse("page", "# Title\nWords: a b\n\n"+text+"\n").Text; got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}
