package inflight

import "testing"

func TestHide(t *testing.T) {
	for text, want := range map[string]string{
		"/.honeyant/link/abc2/a.txt":                         "/.honeyant/link/****/a.txt",
		`"https://x/.honeyant/invitation/A-b_","x":"y"`:      `"https://x/.honeyant/invitation/****","x":"y"`,
		"/.honeyant/link/a?drive=zip /.honeyant/link/b HTTP": "/.honeyant/link/*?drive=zip /.honeyant/link/* HTTP",
		"//.honeyant//link//%61b/":                           "//.honeyant//link//****/",
		"/go?to=%2F%2Ehoneyant%2flink%2Fabc&x":               "/go?to=%2F%2Ehoneyant%2flink%2F***&x",
		"/.%68oneyant/l%69%6Ek/abc":                          "/.%68oneyant/l%69%6Ek/***",
		"/.honeyan%74/%69nvitation/abc":                      "/.honeyan%74/%69nvitation/***",
		"/srv/honeyant/link/name":                            "/srv/honeyant/link/name",
		"/.honeyant/link/":                                   "/.honeyant/link/",
	} {
		if got := HideTokens(text); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}
