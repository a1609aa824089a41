package source

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/manifest"
)

func packed(t *testing.T, files map[string]string) *Request {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	r := &Request{}
	if _, err := r.Pack(t.Context(), dir); err != nil {
		t.Fatal(err)
	}
	return r
}

// exchange returns what the person sees.
func exchange(t *testing.T, r *Request, receiver func(from io.Reader, to io.Writer)) (string, error) {
	t.Helper()
	theirInput, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, theirOutput := io.Pipe()
	go func() {
		defer theirOutput.Close()
		defer theirInput.Close()
		receiver(theirInput, theirOutput)
	}()
	var output bytes.Buffer
	s := Sender{Request: r, To: to, From: from, Output: &output, Progress: func(int64, int64) {}}
	err = s.Run()
	return output.String(), err
}

func TestOnlyWantedFilesAreSent(t *testing.T) {
	large := strings.Repeat("large", piece)
	r := packed(t, map[string]string{"a": "first", "b": "unwanted", "c": "", "d": large})
	said, err := exchange(t, r, func(from io.Reader, to io.Writer) {
		fmt.Fprintln(to, "a login script")
		in, err := Receive(from, to)
		if err != nil {
			t.Error(err)
			return
		}
		contents, _ := in.Ask([]int{0, 2, 3})
		all, err := io.ReadAll(contents)
		fmt.Fprintln(to, string(all) == "first"+large, err, in.Request.Source == r.Source)
	})
	if err != nil || said != "a login script\ntrue <nil> true\n" {
		t.Errorf("%q, %v", said, err)
	}
}

func TestAReceiverThatEndsEarly(t *testing.T) {
	r := packed(t, map[string]string{"a": strings.Repeat("large", piece)})
	if _, err := exchange(t, r, func(io.Reader, io.Writer) {}); !errors.Is(err, ErrNoGreeting) {
		t.Errorf("an older version: %v", err)
	}
	for _, wanted := range [][]int{{0}, {1}} {
		said, err := exchange(t, r, func(from io.Reader, to io.Writer) {
			in, _ := Receive(from, to)
			_, _ = in.Ask(wanted)
			_ = from.(*os.File).Close()
			fmt.Fprint(to, "the colony is full")
		})
		if said != "the colony is full" || (err != nil) != (wanted[0] == 1) {
			t.Errorf("%v: %q, %v", wanted, said, err)
		}
	}
}

func TestTheEnvFileIsNotInTheManifest(t *testing.T) {
	files := map[string]string{".env": "KEY=secret", "index.html": ""}
	if r := packed(t, files); len(r.Compose) != 0 || len(r.Manifest.Entries) != 1 {
		t.Errorf("%+v", r)
	}
	files["compose.yaml"] = "services: {web: {image: web}}"
	r := packed(t, files)
	env, err := r.Checkout.DotEnvVariables()
	if err != nil || env["KEY"] != "secret" || len(r.Compose) != 1 || len(r.Manifest.Entries) != 2 {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestAScriptFromWindowsIsRefused(t *testing.T) {
	r := packed(t, map[string]string{"run": "#!/bin/sh\r\nexec app\r\n"})
	r.Command = []string{"./run"}
	if _, err := r.Pack(t.Context(), r.Source); err == nil || !strings.Contains(err.Error(), "line ends") {
		t.Error(err)
	}
	for line, isRefused := range map[string]bool{"./run": true, "./run --all && make": true, "make run": false, " ": false} {
		r.Build = &line
		if _, err := r.Pack(t.Context(), r.Source); (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "line ends") {
			t.Errorf("--build %q: %v", line, err)
		}
	}
}

// Without the checkout, the receiver would take what git ignores for deleted.
func TestASenderWithoutACheckoutIsRefused(t *testing.T) {
	for checkout, accepted := range map[string]bool{"": false, `,"dot_env":{"A":"1"}`: false, `,"checkout":{}`: true} {
		var sent bytes.Buffer
		w, _ := flate.NewWriter(&sent, flate.BestSpeed)
		fmt.Fprintf(w, `{"source":"/shop","manifest":{}%s}`+"\n", checkout)
		_ = w.Close()
		if _, err := Receive(&sent, io.Discard); accepted && err != nil || !accepted && !strings.Contains(fmt.Sprint(err), "too old") {
			t.Errorf("%q: %v", checkout, err)
		}
	}
}

func TestAnOldReceiverGetsNothing(t *testing.T) {
	old := func(from io.Reader, to io.Writer) {
		fmt.Fprintln(to, greeting)
		var keys map[string]any
		if json.NewDecoder(flate.NewReader(from)).Decode(&keys) == nil {
			fmt.Fprint(to, slices.Sorted(maps.Keys(keys)))
		}
	}
	r := packed(t, map[string]string{"a": "", ".env": "KEY=secret", ".gitignore": "a"})
	if said, err := exchange(t, r, old); said != "" || !errors.Is(err, ErrOldReceiver) {
		t.Errorf("it gets %s: %v", said, err)
	}
}

func TestAReceiverThatReplacesSitesGetsNone(t *testing.T) {
	older := func(from io.Reader, to io.Writer) {
		fmt.Fprintln(to, greeting+takesCheckout)
		_, _ = from.Read(make([]byte, 1<<20)) // the sender may have refused
	}
	r := packed(t, map[string]string{"a": ""})
	if _, err := exchange(t, r, older); err != nil {
		t.Errorf("a deploy without sites: %v", err)
	}
	r.Sites = []string{"www.example.org"}
	if _, err := exchange(t, r, older); !errors.Is(err, errReplacesSites) {
		t.Errorf("it would drop the login: %v", err)
	}
}

func TestAnIgnoreFileAsEditorsSaveIt(t *testing.T) {
	for _, text := range []string{"b\n!.DS_Store", "\ufeffb\r\n!.DS_Store\r\n", "# why\rb  \r!.DS_Store"} {
		r := packed(t, map[string]string{"a": "", "b": "", ".DS_Store": "", "a~": "", manifest.IgnoreFile: text})
		if all := r.Manifest.Entries; len(all) != 2 || all[0].Path != ".DS_Store" || all[1].Path != "a" {
			t.Errorf("%q: %v", text, all)
		}
	}
}

func TestAnOldReceiverIsDismissedBeforeItsInputEnds(t *testing.T) {
	for said, want := range map[string]bool{greeting + "\n": true, "": false} {
		_, to, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		dismissed := false
		s := Sender{Request: &Request{}, To: to, From: strings.NewReader(said), Output: io.Discard}
		s.Dismiss = func() {
			_, closed := to.Stat()
			dismissed = closed == nil
		}
		if err := s.Run(); dismissed != want || want && !strings.Contains(fmt.Sprint(err), "upgrade USER@HOST") {
			t.Errorf("after %q: dismissed is %t, %v", said, dismissed, err)
		}
	}
}

// The receiver names the first file that is short, which must be the one that has changed.
func TestAllBeforeAChangedFileArrives(t *testing.T) {
	for want, change := range map[string]func(path string) error{
		"firstse": func(path string) error { return os.Truncate(path, 2) },
		"first":   os.Remove,
	} {
		r := packed(t, map[string]string{"a": "first", "b": "second", "c": "third"})
		if err := change(filepath.Join(r.Source, "b")); err != nil {
			t.Fatal(err)
		}
		said, _ := exchange(t, r, func(from io.Reader, to io.Writer) {
			in, err := Receive(from, to)
			if err != nil {
				t.Error(err)
				return
			}
			contents, _ := in.Ask([]int{0, 1, 2})
			all, err := io.ReadAll(contents)
			fmt.Fprintln(to, string(all), err)
		})
		if said != want+" <nil>\n" {
			t.Errorf("the receiver has got %q, want %q", said, want)
		}
	}
}

// sshd needs seconds for a few megabytes in tiny packets.
func TestAParcelIsSentInLargeWrites(t *testing.T) {
	content := make([]byte, piece)
	random := rand.New(rand.NewPCG(1, 1))
	for i := range content {
		content[i] = 'a' + byte(random.IntN(16))
	}
	var to countedWrites
	s := Sender{
		Request: packed(t, map[string]string{"a": string(content)}), To: &to, Output: io.Discard, Progress: func(int64, int64) {},
		From: strings.NewReader(greeting + takesCheckout + "\n" + wantPrefix + "[0]\n"),
	}
	if err := s.Run(); err != nil || to.bytes < piece/4 || to.writes > 16 {
		t.Errorf("%d bytes in %d writes: %v", to.bytes, to.writes, err)
	}
}

type countedWrites struct{ writes, bytes int }

func (c *countedWrites) Write(p []byte) (int, error) {
	c.writes++
	c.bytes += len(p)
	return len(p), nil
}

func (*countedWrites) Close() error { return nil }
