package credentials

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/sftp"
)

func TestOnlyTheColonysNamesGetItsStorage(t *testing.T) {
	const acme, internal = `"issuers":[{"module":"acme","ca":"own"}]`, `"issuers":[{"module":"internal"}]`
	for _, c := range []struct{ policies, hosts, names, want string }{
		{``, ``, "a.org A.org:8443 http://b.org c.org:80 :8080", "[a.org] registry"},
		{``, ``, "*.a.org x.a.org bücher.org nas.local", "[nas.local] file_system colony; [x.a.org xn--bcher-kva.org *.a.org] registry"},
		{`{` + acme + `,"on_demand":true}`, ``, "a.org", "[a.org] registry own; [] own on demand"},
		{`{"subjects":["a.org","own.org"],` + acme + `},{"subjects":["b.org"],` + internal + `}`, ``, "a.org b.org",
			"[a.org] registry own; [own.org] own; [b.org] file_system colony"},
		{`{"subjects":["*.org"],` + acme + `}`, ``, "a.org", "[a.org] registry own; [*.org] own"},
		{``, `"203.0.113.1","203.0.113.2","a.org"`, "a.org 203.0.113.2", "[203.0.113.2] file_system colony; [203.0.113.1] local; [a.org] registry"},
	} {
		config := fmt.Sprintf(`{"storage":{"module":"file_system","root":%q},"apps":{"tls":{"automation":{"policies":[%s]}},"http":{"routes":[{"host":[%s]}]}}}`, t.TempDir(), c.policies, c.hosts)
		applied, err := start(t, registrytest.New(), t.TempDir()).Apply(t.Context(), []byte(config), "/", strings.Fields(c.names))
		must(t, err)
		var root object
		must(t, json.Unmarshal(applied, &root))
		var got []string
		for _, v := range within(root, "apps", "tls", "automation")["policies"].([]any) {
			got = append(got, describe(v.(object)))
		}
		if strings.Join(got, "; ") != c.want || within(root, "storage")["module"] != "file_system" {
			t.Errorf("%s with %s: %s", c.names, c.policies, strings.Join(got, "; "))
		}
	}
}

func describe(policy object) string {
	subjects, _ := policy["subjects"].([]any)
	text := fmt.Sprint(subjects)
	if storage, ok := policy["storage"].(object); ok {
		text += " " + strings.TrimPrefix(storage["module"].(string), "honeyant_")
	}
	if issuers, ok := policy["issuers"].([]any); ok {
		ca, named := issuers[0].(object)["ca"].(string)
		if named || issuers[0].(object)["module"] != issuerName {
			text += " " + map[bool]string{true: ca, false: "local"}[named]
		}
	}
	if policy["on_demand"] == true {
		text += " on demand"
	}
	return text
}

// trusted loads an internal site and SFTP, and returns the root and the host key that visitors see.
func trusted(t *testing.T, c *Colony, own string) string {
	config := fmt.Sprintf(`{"storage":{"module":"file_system","root":%q}}`, own)
	if _, err := c.Apply(t.Context(), []byte(config), "/", []string{"nas.local", sftpName}); err != nil {
		return err.Error()
	}
	root, _ := os.ReadFile(filepath.Join(c.dir, "pki/root.crt"))
	key, _ := os.ReadFile(filepath.Join(c.dir, keyring.HostKeys[0]))
	return string(root) + string(key)
}

func TestGatewaysThatStartTogetherShareRootAndHostKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, dirs := registrytest.New(), []string{t.TempDir(), t.TempDir(), t.TempDir()}
		seen := make([]string, len(dirs))
		var group sync.WaitGroup
		for i, dir := range dirs {
			group.Go(func() { seen[i] = trusted(t, start(t, r, dir), t.TempDir()) })
		}
		group.Wait()
		away := linkTo(r)
		away.cut.Store(true)
		began := time.Now()
		seen = append(seen, trusted(t, start(t, away.Client, dirs[1]), t.TempDir()))
		if took := time.Since(began); took > 2*copyDeadline {
			t.Errorf("a start without the colony took %v", took)
		}
		for _, got := range seen {
			if got != seen[0] || strings.Count(got, "BEGIN") != 2 {
				t.Errorf("one has\n%s\nand another\n%s", seen[0], got)
			}
		}
		if got := trusted(t, start(t, away.Client, t.TempDir()), t.TempDir()); !strings.Contains(got, "from the colony") {
			t.Errorf("a new gateway without the colony: %s", got)
		}
	})
}

func TestTheKeysOfAMachineBecomeTheColonys(t *testing.T) {
	ctx, own := t.Context(), &certmagic.FileStorage{Path: t.TempDir()}
	both, err := newRoot()
	key, keyErr := sftp.NewHostKey()
	at := bytes.LastIndex(both, []byte("-----BEGIN"))
	b := newBundle(t)
	put(t, own, b, files)
	must(t, err, keyErr, own.Store(ctx, keyring.OwnRootCertificate, both[:at]), own.Store(ctx, keyring.OwnRootKey, both[at:]), own.Store(ctx, keyring.HostKeys[0], key),
		own.Store(ctx, "certificates/local/nas.local/nas.local.crt", both), own.Store(ctx, "acme/ca/users/default/default.key", key))
	want, loaded, imported := string(both[:at])+string(key), registrytest.New(), registrytest.New()
	if trusted(t, start(t, loaded, t.TempDir()), own.Path) != want {
		t.Error("the first gateway has not kept its keys")
	}
	notes, err := keyring.ImportHosts(ctx, imported, os.DirFS(own.Path), []string{"nas.local", "example.org"})
	more, moreErr := keyring.ImportHostKeys(ctx, imported, os.DirFS(own.Path))
	must(t, err, moreErr)
	other := start(t, imported, t.TempDir())
	if len(notes)+len(more) > 0 || trusted(t, other, t.TempDir()) != want || get(t, other.storage) == nil || !other.storage.Exists(ctx, "acme/ca/users/default/default.key") {
		t.Errorf("another gateway lacks what was imported: %q, %q", notes, more)
	}
	taken := registrytest.New()
	theirs := trusted(t, start(t, taken, t.TempDir()), t.TempDir())
	notes, err = keyring.ImportHosts(ctx, taken, os.DirFS(own.Path), []string{"nas.local"})
	more, moreErr = keyring.ImportHostKeys(ctx, taken, os.DirFS(own.Path))
	must(t, err, moreErr)
	if len(notes) != 1 || len(more) != 1 || trusted(t, start(t, taken, t.TempDir()), own.Path) != theirs {
		t.Errorf("an import has replaced the colony's keys, or kept quiet: %q, %q", notes, more)
	}
}
