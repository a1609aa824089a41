package remote

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestASlowReaderHoldsOneWindowAndKeepsItsLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		sender, reader := newLink(t.Context(), a), newLink(t.Context(), b)
		dump := bytes.Repeat([]byte("x"), 3*window*frameBytes)
		go func() {
			_, _ = stream{sender, frameData}.Write(dump)
			_ = sender.sendJSON(frameOutcome, outcome{Code: 3})
		}()
		time.Sleep(10 * silenceDeadline)
		if len(reader.arrived) != window {
			t.Errorf("%d frames wait", len(reader.arrived))
		}
		var out bytes.Buffer
		if code, err := reader.copyOutput(&out, nil); code != 3 || !bytes.Equal(out.Bytes(), dump) {
			t.Errorf("%d bytes, code %d, %v", out.Len(), code, err)
		}
	})
}

func TestALinkEndsWithASilentOrWrongPeer(t *testing.T) {
	for sent, want := range map[string]error{
		"":                     errSilent,
		"\x05\xff\xff\xff\xff": errFrame,
		"\x02\x00\x00\x00\x00": errFrame,
		string(bytes.Repeat([]byte("\x05\x00\x00\x00\x00"), window+1)): errFrame,
	} {
		synctest.Test(t, func(t *testing.T) {
			a, b := net.Pipe()
			l := newLink(t.Context(), a)
			go io.WriteString(b, sent)
			time.Sleep(silenceDeadline + time.Second)
			if _, err := l.copyOutput(nil, nil); !errors.Is(err, want) {
				t.Errorf("%q: %v", sent, err)
			}
		})
	}
}
