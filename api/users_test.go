//go:build linux && !desk

package api_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta/acl"
)

// listenUsers serves the method "who" for a node directory in parent.
func listenUsers(t *testing.T, parent string) (socket string, err error) {
	dir := filepath.Join(parent, "node")
	s, err := api.ListenUsers(dir, func(who acl.Caller) api.Methods {
		return api.Methods{"who": func(context.Context, json.RawMessage) (any, error) { return who, nil }}
	}, slog.New(slog.DiscardHandler))
	if err == nil {
		t.Cleanup(func() { s.Close() })
	}
	return api.UserSocket(dir), err
}

func privateDir(t *testing.T) string {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTheKernelNamesTheUser(t *testing.T) {
	socket, err := listenUsers(t, privateDir(t))
	if err != nil {
		t.Fatal(err)
	}
	client := http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) }}}
	call := func(method, body string) (who acl.Caller, ok bool) {
		r, err := client.Post("http://daemon/v1/"+method, "application/json", strings.NewReader(body))
		if err != nil { // it may hang up before a long body is sent
			return who, false
		}
		defer r.Body.Close()
		return who, r.StatusCode == http.StatusOK && json.NewDecoder(r.Body).Decode(&who) == nil
	}
	who, ok := call("who", `{"uid":4711,"as":{"uid":4711}}`)
	if !ok || int(who.UID) != os.Geteuid() || !slices.Contains(who.Groups, uint32(os.Getegid())) {
		t.Errorf("the caller is %+v, %v", who, ok)
	}
	if _, ok := call("node.remove", "{}"); ok {
		t.Error("a method that is not listed was served")
	}
	if _, ok := call("who", strings.Repeat(" ", 64<<10+1)); ok {
		t.Error("a request above 64 KiB was served")
	}
}

func TestOneUserCannotTakeAllConnections(t *testing.T) {
	const closeDeadline = time.Minute
	socket, err := listenUsers(t, privateDir(t))
	var last net.Conn
	for n := 0; n < 17 && err == nil; n++ {
		if last, err = net.Dial("unix", socket); err == nil {
			defer last.Close()
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	// An admitted connection would get an answer.
	last.SetDeadline(time.Now().Add(closeDeadline))
	io.WriteString(last, "POST /v1/who HTTP/1.0\r\n\r\n")
	if answer, err := io.ReadAll(last); len(answer) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the 17th connection got %q, %v", answer, err)
	}
}

func TestNoUserSocketWhereOthersCouldReplaceIt(t *testing.T) {
	parent := t.TempDir()
	if err := os.Chmod(parent, 0o777); err != nil {
		t.Fatal(err)
	}
	if _, err := listenUsers(t, parent); !errors.Is(err, honeyant.Permission) {
		t.Errorf("got %v", err)
	}
}
