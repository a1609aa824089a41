package failover_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// These machines have no journals of their own: test/systemd has the logs.
func TestACommandReachesAServiceBehindNAT(t *testing.T) {
	if testing.Short() {
		t.Skip("run by make suite NAME=mounts")
	}
	c := localcluster.Start(t, localcluster.Options{Machines: 2, NAT: 1, Clients: 1, Later: 1, Namespaces: true})
	asker, hidden, client := c.Machines[0], c.Machines[1], c.Machines[2]
	s := spec.Service{Path: "/app", User: "65534", UID: 65534, GID: 65534, Command: []string{"sleep", "9999"}}
	define(c, s)
	hidden.OK("node", "allow", "services")
	standBy(hidden, s.Path)

	dump := make([]byte, 4<<20)
	rand.Read(dump)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := asker.Command(ctx, asker.Program, "--dir", asker.Dir, "app", "exec", asker.Mount+s.Path, "--", "sh", "-c", "cat; echo $(id -u) $(pwd) >&2; exit 42")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(dump), &out, &errs
	err := cmd.Run()
	if cmd.ProcessState.ExitCode() != 42 || !bytes.Equal(out.Bytes(), dump) || errs.String() != "65534 "+hidden.Mount+s.Path+"\n" {
		t.Errorf("%v: %d of %d bytes, and %q", err, out.Len(), len(dump), &errs)
	}
	if log, _ := os.ReadFile(hidden.Log); !bytes.Contains(log, []byte("asked for a command in /app")) || bytes.Contains(log, []byte("exit 42")) {
		t.Error("the daemon's log lacks the request, or has its command line")
	}

	// ssh leaves only this behind when it goes.
	started, said, err := os.Pipe()
	c.Must(err)
	cmd = asker.Command(ctx, asker.Program, "--dir", asker.Dir, "app", "exec", asker.Mount+s.Path, "--", "sh", "-c", "echo >&2; exec sleep 9999")
	cmd.Stderr = said
	c.Must(errors.Join(cmd.Start(), said.Close()))
	_, err = started.Read(make([]byte, 1))
	c.Must(errors.Join(err, started.Close()))
	if err := cmd.Wait(); ctx.Err() != nil {
		t.Fatalf("it goes on without a reader: %v", err)
	}

	resp, err := socket.New(api.UserSocket(hidden.Dir), socket.Options{}).Do(ctx, http.MethodPost, "/remote/0", nil)
	c.Must(err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusNotFound {
		t.Errorf("the socket of ordinary users answers %s", resp.Status)
	}

	var token struct{ Join api.Join }
	asker.JSON(&token, "token", "create", "--client")
	client.Join(token.Join)
	for _, verb := range []string{"exec", "logs"} {
		c.Until(deadline, "the refusal of a client", func() bool {
			r, _ := client.Call(deadline, "app", verb, s.Path)
			return r.Code == 2 && strings.Contains(r.Errs, "a client only uses files")
		})
	}
	status, err := asker.Status()
	c.Must(err)
	member, err := honeyant.ParseNodeID(status.Self)
	c.Must(err)
	conn, err := remote.NewClient(client.Dir).Dial(ctx, member)
	if err == nil {
		defer conn.Close()
		if said, _ := io.ReadAll(conn); len(said) > 0 {
			t.Errorf("a member speaks with a client: %q", said)
		}
	}

	run := remote.Command{Target: remote.Target{Path: s.Path}, Args: []string{"sleep", "9999"}}
	_, err = remote.NewClient(asker.Dir).Run(ctx, run, remote.Streams{Started: func(string) { hidden.OK("node", "deny", "services") }})
	if err == nil || !strings.Contains(err.Error(), "taken back") {
		t.Errorf("after node deny: %v", err)
	}
}
