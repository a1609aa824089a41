package gateway_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/provision/localcluster"
)

// send is get for uploads, which wait for each other and are told to try again.
func (m member) send(args ...string) string {
	out, _ := m.Command(m.t.Context(), "curl", append(args, "-s", "--noproxy", "*", "-m", "120", "--retry", "5", "-w", " %{http_code}")...).Output()
	return string(out)
}

// Two gateways share a link's limits, and one finishes an upload that the other's machine began.
func TestCollectingLinksOfAColony(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a colony")
	}
	need(t, "curl")
	c := localcluster.Start(t, localcluster.Options{Namespaces: true, MountFlags: []string{"--once"}})
	maker, gateways := member{c.Machines[0], t}, []member{{c.Machines[1], t}, {c.Machines[2], t}}
	t.Setenv("PATH", filepath.Dir(program)+":"+os.Getenv("PATH"))
	for _, g := range gateways {
		g.serve()
	}
	drive, desk := maker.Mount+"/files", t.TempDir()
	maker.says(0, "served by n2 and n3", "site", "add", "http://127.0.0.1:8080", "--dav", drive, "--user", "anna")
	collect := func(folder string, limits ...string) string {
		check(t, os.Mkdir(drive+folder, 0o755))
		return strings.TrimSpace(maker.OK(append([]string{"share", "add", drive + folder, "--collect"}, limits...)...).Out)
	}
	const mib = 1 << 20
	film := make([]byte, 4*mib)
	rand.NewChaCha8([32]byte{}).Read(film)
	check(t, os.WriteFile(desk+"/film", film, 0o644))
	check(t, os.WriteFile(desk+"/note", []byte("note"), 0o644))

	link := collect("/notes", "--files", "7")
	var all sync.WaitGroup
	answers := make([]string, 16)
	for i := range answers {
		all.Go(func() { answers[i] = gateways[i%2].send("-T", desk+"/note", link) + "\n" })
	}
	all.Wait()
	said := strings.Join(answers, "")
	notes, err := os.ReadDir(drive + "/notes")
	if err != nil || len(notes) != 7 || strings.Count(said, " 201\n") != 7 || strings.Count(said, " 413\n") != 9 {
		t.Errorf("the folder has %v, %v; the answers:\n%s", notes, err, said)
	}

	link = collect("/small", "--files", "1")
	maker.OK("quota", "set", drive+"/small", "1M")
	c.Until(time.Minute, "the quota", func() bool {
		var s syscall.Statfs_t
		err := syscall.Statfs(gateways[0].Mount+"/files/small", &s)
		return err == nil && s.Bavail*uint64(s.Frsize) <= mib
	})
	if got := gateways[0].send("-T", desk+"/film", link); !strings.HasSuffix(got, " 507") || strings.Contains(got, "small") {
		t.Errorf("beyond the quota: %s", got)
	}
	if got := gateways[1].send("-T", desk+"/note", link); !strings.HasSuffix(got, " 201") {
		t.Errorf("after a refused file: %s", got)
	}

	link = collect("/films", "--size", fmt.Sprint(len(film)))
	upload := fmt.Sprintf("%s%s/film?drive=upload&size=%d&offset=", link, strings.Repeat("s", 22), len(film))
	piece := func(g member, from, to int) string {
		check(t, os.WriteFile(desk+"/piece", film[from:to], 0o644))
		return g.send("-H", "X-Drive: 1", "--data-binary", "@"+desk+"/piece", fmt.Sprint(upload, from))
	}
	dying, other := gateways[0], gateways[1]
	if got := piece(other, 0, mib); !strings.HasSuffix(got, " 200") {
		t.Fatal(got)
	}
	// This request states the whole rest, but sends only a part of it.
	stalled := dying.Command(t.Context(), "curl", "-s", "--noproxy", "*", "-H", "X-Drive: 1", "-H", fmt.Sprint("Content-Length: ", 3*mib),
		"--data-binary", "@-", fmt.Sprint(upload, mib))
	stalled.Stdin = bytes.NewReader(film[mib : 2*mib+1])
	dying.Spawn(stalled, desk+"/curl.log")
	c.Until(time.Minute, "the second piece", func() bool {
		partials, _ := filepath.Glob(dying.Mount + "/files/films/.*")
		info, err := os.Stat(strings.Join(partials, ""))
		return err == nil && info.Size() > mib
	})
	dying.Kill()
	var offset int
	c.Until(2*time.Minute, "the dead machine's lock", func() bool {
		_, answer, _ := strings.Cut(piece(other, 0, 0), `{"offset":`)
		_, err := fmt.Sscanf(answer, "%d", &offset)
		return err == nil
	})
	if offset < mib {
		t.Fatalf("the upload has fallen back to %d", offset)
	}
	if got := other.send("-T", desk+"/note", link); !strings.HasSuffix(got, " 413") {
		t.Errorf("beside the unfinished upload: %s", got)
	}
	if got := piece(other, offset, len(film)); !strings.Contains(got, `"done":true`) {
		t.Fatal(got)
	}
	got, err := os.ReadFile(drive + "/films/film")
	if err != nil || !bytes.Equal(got, film) {
		t.Errorf("%d bytes have arrived, or wrong ones: %v", len(got), err)
	}
}
