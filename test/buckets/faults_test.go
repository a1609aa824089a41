package buckets_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

const fileSize = 9<<20 + 1

func TestFaults(t *testing.T) {
	for _, server := range []string{"versitygw", "weed"} {
		t.Run(server, func(t *testing.T) { faults(newRig(t, server), server) })
	}
}

func faults(r *rig, server string) {
	proxy := buckettest.WithFaults(r.server(server))
	endpoint := proxy.Listen(r)
	url := "s3://pot/写真+a --endpoint " + endpoint
	direct := bucket.New(bucket.Location{Bucket: "pot", Prefix: "写真+a/chunks/", Endpoint: endpoint}, keys, bucket.Options{})
	objects := func() []bucket.Object {
		page, err := direct.List(r.Context(), bucket.Query{})
		r.must(err)
		return page.Objects
	}
	all := r.colony(2, 2, "96MiB")
	for i, name := range []string{"a", "b", "c", "d"} { // short names for the commands below
		r.must(errors.Join(os.Symlink(all[i].Dir, name), os.Symlink(all[i].Mount, name+".mnt")))
	}
	a, b, c, d := all[0], all[1], all[2], all[3]

	if _, err := r.try("env AWS_SECRET_ACCESS_KEY=wrong %s store add %s --dir b", r.program, url); !strings.Contains(fmt.Sprint(err), "refuses the key") {
		r.Errorf("a wrong secret: %v", err)
	}
	r.Log(r.run("honeyant store add %s --plan ec2/s3-standard --dir b", url))
	for dir, words := range map[string]string{"both": "bucket=pot", "only": "placement=pinned:pot"} {
		r.must(os.Mkdir("a.mnt/"+dir, 0o755))
		r.run("honeyant policy set %s/%s %s --dir a", a.Mount, dir, words)
	}
	files := map[string][]byte{}
	write := func(name string) {
		files[name] = random(fileSize)
		r.must(writeSynced("a.mnt/"+name, files[name]))
	}
	read := func(node, name string) {
		if got, err := os.ReadFile(node + ".mnt/" + name); err != nil || !bytes.Equal(got, files[name]) {
			r.Errorf("%s on %s: %d bytes, %v", name, node, len(got), err)
		}
	}

	write("both/missing")
	before := objects()
	r.must(direct.Delete(r.Context(), before[0].Key))
	if out, _ := r.try("honeyant fsck --dir a"); !strings.Contains(out, "missing replicas 1") {
		r.Error(out)
	}
	r.await("the object is replaced", func() bool { return len(objects()) == len(before) })

	for i, fault := range []buckettest.Fault{{Delay: time.Second}, {SlowDown: true}, {Cut: true}, {Flip: true}, {Deny: true}, {Lie: true}} {
		for _, name := range []string{fmt.Sprint("both/", i), fmt.Sprint("only/", i)} {
			proxy.FailNext(3, fault)
			write(name)
			proxy.FailNext(1, fault)
			read("b", name)
		}
	}
	proxy.Inject(nil)
	r.awaitOutput(fmt.Sprintf(`"stored_bytes": %d`, len(files)*fileSize), "honeyant status --json --dir a")
	r.run("honeyant backup now --dir a")
	status, _ := r.try("honeyant status --dir a")
	r.Log(status, r.run("honeyant store ls --dir a"))
	r.must(os.WriteFile("key", []byte(r.run("honeyant store key --dir a")), 0o600))
	a.Kill()
	b.Kill()
	if found, _ := r.try("grep -rl %s %s %s %s %s log", keys.SecretKey, a.Dir, b.Dir, a.Log, b.Log); found != "" {
		r.Errorf("the secret key is in %s", found)
	}

	r.Log(r.run("honeyant backup find --from %s --recovery-key @key", url))
	r.run("honeyant key create disk.key")
	r.run("honeyant backup restore --from %s --recovery-key @key --key-file disk.key --yes --dir %s %s", url, c.Dir, strings.Join(c.Place(), " "))
	c.Start()
	r.mount(c)
	var token struct{ Join api.Join }
	c.JSON(&token, "token", "create")
	d.Join(token.Join)
	r.mount(d)
	for name := range files {
		read("d", name)
	}
	r.awaitOutput(`"health": "ok"`, "honeyant status --json --dir c")
	r.Log(r.run("honeyant status --dir c"), r.run("honeyant fsck --dir c"))
}
