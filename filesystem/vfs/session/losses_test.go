package session

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
)

var (
	errOne = errors.New("one")
	errTwo = errors.New("two")
)

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || want == nil && got != nil {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// Each descriptor of what has lost something is told once, and no other one.
func TestToldOnceByEach(t *testing.T) {
	var table Losses
	var a, b, other, whole LossMark
	for _, m := range []*LossMark{&a, &b, &other, &whole} {
		table.Now(m)
	}
	want(t, "before", table.TellSync(1, &a), nil)
	table.Add(Loss{Ino: 1, Bytes: 10, Name: "f", Dir: 7, Err: errOne})
	want(t, "another file", table.TellSync(2, &other), nil)
	want(t, "the whole volume", table.TellAny(&whole), errOne)
	want(t, "the whole volume again", table.TellAny(&whole), nil)
	want(t, "a", table.Tell(1, &a), errOne)
	want(t, "a again", table.TellSync(1, &a), nil)
	table.Add(Loss{Ino: 1, Bytes: 5, Changes: 1, Err: errTwo})
	want(t, "a, the next loss", table.Tell(1, &a), errTwo)
	want(t, "b, both", table.Tell(1, &b), errTwo)
	want(t, "b again", table.Tell(1, &b), nil)
	want(t, "the whole volume, of what is known", table.TellAny(&whole), nil)
	list := table.List()
	if len(list) != 1 || list[0].Bytes != 15 || list[0].Changes != 1 || list[0].Name != "f" || list[0].Dir != 7 || list[0].At.IsZero() {
		t.Errorf("%+v", list)
	}
}

// What nobody was told of is told to who syncs through a descriptor that was opened later; a
// release tells nobody.
func TestUnknownLossIsToldToTheNextSync(t *testing.T) {
	var table Losses
	var maker, reader, syncer, late LossMark
	table.Now(&maker)
	table.Add(Loss{Ino: 1, Err: errOne})
	want(t, "release", table.Miss(1, &maker), errOne)
	want(t, "release again", table.Miss(1, &maker), nil)
	table.Now(&reader)
	want(t, "close of who came later", table.Tell(1, &reader), nil)
	table.Now(&syncer)
	want(t, "fsync of who came later", table.TellSync(1, &syncer), errOne)
	table.Now(&late)
	want(t, "fsync when it is known", table.TellSync(1, &late), nil)
}

// More losses than are remembered: who may be concerned is told all the same, who came later is
// not.
func TestForgottenLossesAreTold(t *testing.T) {
	var table Losses
	var early, late LossMark
	table.Now(&early)
	for n := range most + 10 {
		table.Add(Loss{Ino: honeyant.Ino(n + 1), Bytes: 1, Err: errOne})
	}
	if n := len(table.List()); n != most {
		t.Errorf("%d are remembered", n)
	}
	table.Now(&late)
	want(t, "late", table.TellSync(1, &late), nil)
	want(t, "early", table.TellSync(1, &early), errBeyond)
	want(t, "early again", table.TellSync(1, &early), nil)
}
