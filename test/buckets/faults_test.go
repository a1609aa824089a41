package buckets_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/bucket"
	"github.com/honeyant/honeyant/bucket/buckettest"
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
	join := r.run("honeyant init %s", place("a", "96MiB"))
	daemons := []*exec.Cmd{r.serve("a")}
	r.run("%s %s", join, place("b", "96MiB"))
	daemons = append(daemons, r.serve("b"))

	if _, err := r.try("env AWS_SECRET_ACCESS_KEY=wrong %s store add %s --dir b", r.program, url); !strings.Contains(fmt.Sprint(err), "refuses the key") {
		r.Errorf("a wrong secret: %v", err)
	}
	r.Log(r.run("honeyant store add %s --plan ec2/s3-standard --dir b", url))
	for dir, words := range map[string]string{"both": "bucket=pot", "only": "placement=pinned:pot"} {
		r.must(os.Mkdir("a.mnt/"+dir, 0o755))
		r.run("honeyant policy set a.mnt/%s %s --dir a", dir, words)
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
	for _, d := range daemons {
		d.Process.Kill()
		d.Wait()
	}
	if found, _ := r.try("grep -rl %s a b log", keys.SecretKey); found != "" {
		r.Errorf("the secret key is in %s", found)
	}

	r.Log(r.run("honeyant backup find --from %s --recovery-key @key", url))
	r.run("honeyant key create disk.key")
	r.run("honeyant backup restore --from %s --recovery-key @key --key-file disk.key --yes %s", url, place("c", "96MiB"))
	r.serve("c")
	r.run("%s %s", r.run("honeyant token create --dir c"), place("d", "96MiB"))
	r.serve("d")
	for name := range files {
		read("d", name)
	}
	r.awaitOutput(`"health": "ok"`, "honeyant status --json --dir c")
	r.Log(r.run("honeyant status --dir c"), r.run("honeyant fsck --dir c"))
}
