package source

import (
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestEntrancesReachOnlyASenderThatWantsThem(t *testing.T) {
	want := []Entrance{{"web1", netip.MustParseAddrPort("[2001:db8::1]:443"), "example.org"}}
	theirInput, to := io.Pipe()
	from, theirOutput := io.Pipe()
	go func() {
		defer theirOutput.Close()
		defer theirInput.Close()
		in, err := Receive(theirInput, theirOutput)
		if err != nil {
			t.Error(err)
			return
		}
		go io.Copy(io.Discard, theirInput)
		in.Ask(nil)
		fmt.Fprintln(theirOutput, "live")
		in.TellEntrances(want)
		in.Request.WantsEntrances = false
		in.TellEntrances(want)
	}()
	var said strings.Builder
	s := Sender{Request: packed(t, map[string]string{"a": "first"}), To: to, From: from, Output: &said}
	if err := s.Run(); err != nil || said.String() != "live\n" || !slices.Equal(s.Entrances, want) {
		t.Errorf("%q, %v, %v", said.String(), s.Entrances, err)
	}
}
