package supervisor

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/hosting/compose"
)

func TestTheImagesUserGetsItsVolumes(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	s, outside := &Service{Dir: t.TempDir()}, t.TempDir()
	volume := s.Place(compose.Anonymous(compose.LoneService, "/data"))
	root, err := os.OpenRoot(s.Dir)
	if err := errors.Join(err, os.MkdirAll(volume+"/deep", 0o755), os.Symlink(outside, volume+"/link")); err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	startsAs := func(uid int, want string) {
		t.Helper()
		if err := s.giveVolumes(t.Context(), root, &compose.Service{Implied: []string{"data/"}}, uid); err != nil {
			t.Fatal(err)
		}
		var owners []int
		for _, name := range []string{volume, volume + "/deep", outside} {
			info, err := os.Stat(name)
			if err != nil {
				t.Fatal(err)
			}
			owners = append(owners, ownerOf(info))
		}
		if got := fmt.Sprint(owners); got != want {
			t.Errorf("as %d, the owners are %s, want %s", uid, got, want)
		}
	}
	startsAs(1000, "[1000 1000 0]")
	startsAs(0, "[1000 1000 0]")
	if err := os.Chown(volume+"/deep", 0, 0); err != nil { // as a release that runs as root leaves it
		t.Fatal(err)
	}
	startsAs(1000, "[1000 1000 0]")
	startsAs(2000, "[2000 2000 0]")
}

func TestEachLineOfABuildIsMarked(t *testing.T) {
	var log strings.Builder
	m := wholeLines{say: func(line string) { log.WriteString("| " + line + "\n") }}
	for _, piece := range []string{"on", "e\r\n\n1%\rtwo\nthr", "", "ee"} {
		fmt.Fprint(&m, piece)
	}
	m.flush()
	if log.String() != "| one\n| two\n| three\n" {
		t.Errorf("the log has %q", log.String())
	}
}
