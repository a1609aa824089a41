package accounts

import "testing"

func TestWhichMovesEnterAPrivateFolder(t *testing.T) {
	p := &Privacy{}
	p.Add(Everybody, Folder{Path: "/files/home-{user}"})
	p.Add(Everybody, Folder{Path: "/files/common"})
	p.Add("boss", Folder{Path: "/files"})
	p.Add("otto", Folder{Path: "/files/photos", ReadOnly: true})
	for move, want := range map[[2]string]bool{
		{"/files/common/a", "/files/home-anna/a"}:      true,
		{"/files/home-anna/a", "/files/home-otto/a"}:   true,
		{"/files/a", "/files/home-anna"}:               true,
		{"/files/home-anna/a", "/files/home-anna/b/a"}: false,
		{"/files/home-anna/a", "/files/common/a"}:      false,
		{"/files/a", "/files/photos/a"}:                true,
	} {
		if p.Enters(move[0], move[1]) != want {
			t.Errorf("%s: want %t", move, want)
		}
	}
}
