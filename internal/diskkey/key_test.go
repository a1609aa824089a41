package diskkey_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/diskkey"
)

func TestText(t *testing.T) {
	key, text := diskkey.Generate()
	wide := strings.Join(strings.Split(text+"\r\n", ""), "\x00")
	for _, typed := range []string{text, "\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide, "\ufeff" + text + "\r\n", strings.ToUpper(text), strings.ReplaceAll(text, "-", " – ")} {
		if got, err := diskkey.Parse(typed); err != nil || got.ID() != key.ID() {
			t.Errorf("%q: %v", typed, err)
		}
	}
	for _, typed := range []string{"", "secret", text[:len(text)-1], text[:5] + "aaaaaaaa" + text[13:]} {
		if _, err := diskkey.Parse(typed); err == nil {
			t.Errorf("%q was accepted", typed)
		}
	}
}

func TestStreamAtAnyOffset(t *testing.T) {
	key, _ := diskkey.Generate()
	iv := diskkey.IV(bytes.Repeat([]byte{0xff}, 16)) // the counter wraps
	whole := make([]byte, 100)
	key.XOR(whole, whole, iv, 0)
	for off := range whole {
		rest := make([]byte, len(whole)-off)
		if key.XOR(rest, rest, iv, int64(off)); !bytes.Equal(rest, whole[off:]) {
			t.Fatalf("the stream differs from %d on", off)
		}
	}
}

func TestSeal(t *testing.T) {
	key, _ := diskkey.Generate()
	other, _ := diskkey.Generate()
	sealed := key.Seal([]byte("private"))
	if got, err := key.Open(sealed); err != nil || string(got) != "private" || bytes.Contains(sealed, got) {
		t.Fatalf("%q, %v", got, err)
	}
	for _, wrong := range []*diskkey.Key{nil, other} {
		if _, err := wrong.Open(sealed); err == nil || !strings.Contains(err.Error(), key.ID().String()) {
			t.Errorf("the error does not name the right key: %v", err)
		}
	}
}
