package setup

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
)

// settings is a leader that has only those.
type settings struct {
	values map[string][]byte
	puts   int
}

func (s *settings) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	if put, ok := op.(*meta.PutSetting); ok {
		s.values[put.Name], s.puts = put.Value, s.puts+1
		return &meta.Done{}, nil
	}
	return &meta.SettingReply{Value: s.values[op.(*meta.GetSetting).Name]}, nil
}

func TestAMachinesFilesAreKept(t *testing.T) {
	dir, leader := t.TempDir(), &settings{values: map[string][]byte{}}
	ca, err := cluster.CreateCA(cluster.NewClusterID())
	if err == nil {
		err = ca.Save(t.Context(), leader)
	}
	if err != nil {
		t.Fatal(err)
	}
	leader.puts = 0
	safe := &Safe{Leader: leader, Map: func() *honeyant.Map { return &honeyant.Map{} }, Caller: func(context.Context) honeyant.NodeID { return 1 }}
	o := Options{Self: 1, Places: Dirs{dir, dir, dir}, Meta: leader, Log: slog.New(slog.DiscardHandler),
		Ask: func(ctx context.Context, method string, params, result any) (err error) {
			if method == string(SealMethod) {
				_, err = safe.Seal(ctx, params.([]byte))
			} else {
				*result.(*Setup), err = safe.Open(ctx, params.(Machine))
			}
			return err
		}}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save := func(puts int) { // as after a restart
		t.Helper()
		if err := NewStore(o).Save(t.Context()); err != nil || leader.puts != puts {
			t.Fatalf("%d changes, want %d: %v", leader.puts, puts, err)
		}
	}
	noise := make([]byte, 100<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // cannot fail
	for name, text := range map[string]string{
		"Caddyfile.added": `[{"users":"` + dir + `/guests"}]`, "guests": "anna:hash", "gateway-users": string(noise), "disk.key": "secret",
		"db.service": "ExecStart=honeyant run --one x", "cron.service": "ExecStart=cron", Mounts: "[{}]", Exports: "[]\n",
	} {
		write(name, text)
	}
	save(1)
	save(1)
	k := NewStore(o)
	s, err := k.Get(t.Context(), Machine{ID: "n1"})
	if err != nil || len(s.Files) != 4 || string(s.Files[Gateway+"guests"]) != "anna:hash" || s.Files[Services+"db.service"] == nil || !slices.Equal(s.Omitted, []string{Users}) {
		t.Errorf("%q, %v", s, err)
	}
	if stored := leader.values[Setting(1)]; bytes.Contains(stored, []byte("H4sI")) || len(stored) == 0 { // gzip in base64
		t.Errorf("stored as %q", stored)
	}
	if _, err := k.Forget(t.Context(), Machine{ID: "n1"}); !errors.Is(err, honeyant.Conflict) {
		t.Errorf("a member was forgotten: %v", err)
	}
	for _, name := range []string{"Caddyfile.added", "gateway-users", "db.service"} {
		write(name, "")
	}
	if save(2); len(leader.values[Setting(1)]) > 0 {
		t.Error("a machine that serves nothing is still stored")
	}
}

func TestAShellReadsALineBack(t *testing.T) {
	words := []string{"--to=10.0.0.0/24", "", "it's", "$(echo no) `echo no` *", "a\nb\x1b[2J\\'\xff7", "写真 ~"}
	line := Line(words...)
	out, err := exec.Command("bash", "-c", `printf '%s\0' `+line).Output()
	if err != nil || string(out) != strings.Join(words, "\x00")+"\x00" || strings.ContainsAny(line, "\n\x1b") {
		t.Errorf("%q became %q: %v", line, out, err)
	}
}

func TestFlags(t *testing.T) {
	flags, err := Flags([]byte(`{"site":["a","b"],"admins":["x"],"sftp_listen":":22","internal":true,"read_only":false,"name":"n","root":""}`), "name")
	if want := "--admin=x --internal --sftp-listen=:22 --site=a --site=b"; err != nil || strings.Join(flags, " ") != want {
		t.Errorf("%q, %v", flags, err)
	}
}
