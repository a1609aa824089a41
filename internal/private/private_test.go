package private

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/klauspost/compress/zstd"
)

const (
	pgDump      = "--\n-- PostgreSQL database dump\n--\n"
	certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	key         = "-----BEGIN EC PRIVATE KEY-----\nmade up\n"
)

// gzipped is what a job has written so far: it lacks the end.
func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Flush()
	return b.String()
}

func zstded(text string) string {
	w, _ := zstd.NewWriter(nil)
	return string(w.EncodeAll([]byte(text), nil))
}

func judges(t *testing.T, want bool, names string, files map[string]string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		files[name] = "some text"
	}
	for name, text := range files {
		if got, err := IsFile("site/"+name, strings.NewReader(text)); got != want || err != nil {
			t.Errorf("%s is private: %v, %v", name, got, err)
		}
	}
}

func TestPrivateFilesAreKnownByNameOrContents(t *testing.T) {
	judges(t, true, `production.env app.env.local env.production prod.env~ dump.sql A.SQL.GZ shop.sql.xz.bak data.sqlite users.db
		shop.db-wal shop.sqlite3-shm shop.data-journal dump.gz backup.tar.gz db-backup-2026-10-01.zip master.key store.p12`, map[string]string{
		"nightly.gz":    gzipped(pgDump),
		"nightly.zst":   zstded(pgDump + strings.Repeat("INSERT 1;\n", 100_000)),
		"copy.gz":       gzipped("SQLite format 3\x00"),
		"notes.txt":     "/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19\n",
		"export":        "PGDMP\x01",
		"store":         "SQLite format 3\x00",
		"store-wal":     "\x37\x7f\x06\x82",
		"store-journal": strings.Repeat("\x00", 28) + "rows",
		"id_ed25519":    "-----BEGIN OPENSSH PRIVATE KEY-----\n",
		"server.key":    key,
		"both.pem":      strings.Repeat(certificate, 100) + key,
		"account.json":  `{"type": "service_account", "private_key": "-----BEGIN PRIVATE KEY-----"}`,
		"settings.txt":  "# live\r\nHOST=a\r\nexport DB_PASSWORD=b\r\n",
	})
}

func TestOrdinaryDownloadsAreNotPrivate(t *testing.T) {
	judges(t, false, "tcpdump.tar.gz backup-1.2.tar.gz db-5.3.28.zip my-journal backup dump.html env.js env.json env.md sql.js robots.txt", map[string]string{
		"app-1.0.tar.gz": gzipped("app-1.0/\x00"),
		"app.zip":        "PK\x03\x04",
		"app.js.gz":      gzipped("/*!12345 */"),
		"sitemap.xml.gz": gzipped("<?xml"),
		"damaged.gz":     "\x1f\x8b\x00",
		"damaged.zst":    "\x28\xb5\x2f\xfd\xff\xff",
		"talk.key":       "PK\x03\x04",
		"repo.key":       "-----BEGIN PGP PUBLIC KEY BLOCK-----\n",
		"binary.key":     "\x99" + strings.Repeat("\x01", 400),
		"video.key":      "0123456789abcdef",
		"ca.pem":         certificate,
		"id_rsa.pub":     "ssh-rsa AAAA",
		"studio.env":     babylonTexture,
		"howto.md":       "# Keys\nA key looks like this:\n" + key,
		"install.sh":     "#!/bin/sh\nAPI_TOKEN=$1\n",
		"VERSION":        "VERSION=1\nAPI_TOKEN=\n",
		"empty":          "",
	})
}

func TestOnlyTheWellKnownDirectoryMayHaveADot(t *testing.T) {
	for p, want := range map[string]bool{".": false, "a/b.c": false, ".well-known/a": false, "a/.well-known/b": false,
		".npmrc": true, "a/.ssh/b": true, ".well-known/.a": true, ".well-known.old/a": true} {
		if HasDot(p) != want {
			t.Errorf("%s: want %v", p, want)
		}
	}
}

type failing struct{ good string }

func (f failing) ReadAt(p []byte, at int64) (int, error) {
	if at == 0 && len(p) == headSize && f.good != "" {
		return copy(p, f.good), io.EOF
	}
	return 0, syscall.EIO
}

func TestAFileThatCannotBeReadIsNotCalledPublic(t *testing.T) {
	for _, head := range []string{"", gzipped(pgDump), zstded(pgDump), certificate} {
		if _, err := IsFile("a", failing{head}); !errors.Is(err, syscall.EIO) {
			t.Errorf("%q: %v", head, err)
		}
	}
	if found, err := IsFile("a.css", failing{}); found || err != nil {
		t.Errorf("an asset was read: %v, %v", found, err)
	}
}

type counting struct {
	fs.FS
	opens int
}

func (c *counting) Open(name string) (fs.File, error) {
	c.opens++
	return c.FS.Open(name)
}

func TestASurveyIsBoundedAndBeginsAtTheTop(t *testing.T) {
	files := fstest.MapFS{".ssh/id": {}, "index.html": {}, "z/out.gz": {Data: []byte(gzipped(pgDump))}, "dump.sql": {}}
	want := []string{"dump.sql", "z/out.gz", ".ssh/"}
	if found, whole := Survey(t.Context(), files, Rule{}); !whole || !slices.Equal(found, want) {
		t.Errorf("%v, %v", found, whole)
	}
	for i := range 3 * maxOpens {
		files[fmt.Sprintf("a/%d/file.txt", i)] = &fstest.MapFile{}
	}
	counted := &counting{FS: files}
	const probes = 9 // for the files that start a server
	if found, whole := Survey(t.Context(), counted, Rule{}); whole || !slices.Equal(found, want) || counted.opens > 2*maxOpens+probes {
		t.Errorf("%v, %v, after %d opens", found, whole, counted.opens)
	}
}

func TestTheDirectoryGoesToTheApplicationButNoTargetOfALink(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("it changes owners")
	}
	const uid = 60123
	for state, prepare := range map[string]func(*os.Root) error{
		"missing": func(*os.Root) error { return nil },
		"cut off": func(r *os.Root) error { return r.Mkdir(Dir, 0o700) },
		"link":    func(r *os.Root) error { return errors.Join(r.Mkdir("other", 0o700), r.Symlink("other", Dir)) },
	} {
		app, err := os.OpenRoot(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer app.Close()
		if err := errors.Join(app.Chown(".", uid, uid), prepare(app)); err != nil {
			t.Fatal(err)
		}
		made := MakeDir(app)
		info, err := app.Stat(Dir)
		if err != nil {
			t.Fatal(err)
		}
		given, want := info.Sys().(*syscall.Stat_t).Uid == uid, state != "link"
		if given != want || (made == nil) != want || info.Mode().Perm() != 0o700 {
			t.Errorf("%s: given %v with mode %v: %v", state, given, info.Mode(), made)
		}
	}
}

func TestPasswordsAndErrorsOfToolsArePrivate(t *testing.T) {
	for name, want := range map[string]bool{"auth.json": true, "wp-content/debug.log": true, "error_log.gz": true, "author.json": false, "build.log": false} {
		if ByName(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
