package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func untar(t *testing.T, raw []byte) map[string][]byte {
	files := map[string][]byte{}
	for r := tar.NewReader(bytes.NewReader(raw)); ; {
		h, err := r.Next()
		if err == io.EOF {
			return files
		}
		must(t, err)
		files[h.Name], err = io.ReadAll(r)
		must(t, err)
	}
}

func build(t *testing.T, mode os.FileMode, changed time.Time) []byte {
	args := []string{filepath.Join(t.TempDir(), "image.tar"), "localhost/p:1", "/p serve"}
	for _, arch := range []string{"amd64", "arm64"} {
		dir := t.TempDir()
		must(t, os.WriteFile(dir+"/p", []byte("for "+arch), mode))
		must(t, os.Chtimes(dir+"/p", changed, changed))
		args = append(args, arch+"="+dir)
	}
	must(t, run(args))
	raw, err := os.ReadFile(args[0])
	must(t, err)
	return raw
}

func TestEachProcessorFindsItsFiles(t *testing.T) {
	type descriptor struct {
		Digest   string
		Size     int
		Platform struct{ Architecture string }
	}
	files := untar(t, build(t, 0o755, time.Now()))
	blob := func(d descriptor) []byte {
		raw := files["blobs/sha256/"+strings.TrimPrefix(d.Digest, "sha256:")]
		if len(raw) != d.Size || digest(raw) != d.Digest {
			t.Fatalf("%+v has %d bytes with %s", d, len(raw), digest(raw))
		}
		return raw
	}
	var top, image struct{ Manifests []descriptor }
	must(t, json.Unmarshal(files["index.json"], &top))
	must(t, json.Unmarshal(blob(top.Manifests[0]), &image))
	if len(image.Manifests) != 2 {
		t.Fatalf("%+v", image)
	}
	for _, d := range image.Manifests {
		var manifest struct {
			Config descriptor
			Layers []descriptor
		}
		must(t, json.Unmarshal(blob(d), &manifest))
		r, err := gzip.NewReader(bytes.NewReader(blob(manifest.Layers[0])))
		must(t, err)
		layer, err := io.ReadAll(r)
		must(t, err)
		if got := string(untar(t, layer)["p"]); got != "for "+d.Platform.Architecture {
			t.Errorf("%s gets the file %q", d.Platform.Architecture, got)
		}
		if config := string(blob(manifest.Config)); !strings.Contains(config, digest(layer)) || !strings.Contains(config, `["/p","serve"]`) {
			t.Errorf("configuration %s", config)
		}
	}
}

func TestDockerFindsOneProcessorUnderEachName(t *testing.T) {
	file := filepath.Join(t.TempDir(), "image.tar")
	must(t, run([]string{"-cmd", "serve", "-env", "A=1 B=2", file, "localhost/p:1,localhost/p:latest", "/p", "arm64=" + t.TempDir()}))
	raw, err := os.ReadFile(file)
	must(t, err)
	files := untar(t, raw)
	var images []struct {
		Config           string
		RepoTags, Layers []string
	}
	must(t, json.Unmarshal(files["manifest.json"], &images))
	if len(images) != 1 || len(images[0].RepoTags) != 2 || files[images[0].Layers[0]] == nil {
		t.Fatalf("%+v", images)
	}
	if config := string(files[images[0].Config]); !strings.Contains(config, `{"Cmd":["serve"],"Entrypoint":["/p"],"Env":["A=1","B=2"]}`) {
		t.Errorf("configuration %s", config)
	}
	if index := string(files["index.json"]); !strings.Contains(index, `"localhost/p:1"`) || !strings.Contains(index, `"localhost/p:latest"`) {
		t.Errorf("index %s", index)
	}
}

func TestJoinedArchivesEqualOneForBothProcessors(t *testing.T) {
	dir := t.TempDir()
	args := []string{"join", dir + "/joined.tar", "localhost/p:1"}
	for _, arch := range []string{"amd64", "arm64"} {
		tree, archive := t.TempDir(), filepath.Join(dir, arch+".tar")
		must(t, os.WriteFile(tree+"/p", []byte("for "+arch), 0o755))
		must(t, run([]string{archive, "other/p:2,other/p:latest", "/p serve", arch + "=" + tree}))
		args = append(args, archive)
	}
	must(t, run(args))
	joined, err := os.ReadFile(dir + "/joined.tar")
	must(t, err)
	if !bytes.Equal(joined, build(t, 0o755, time.Now())) {
		t.Error("the archives differ")
	}
	must(t, os.WriteFile(dir+"/empty.tar", nil, 0o644))
	err = run(append(args, dir+"/empty.tar"))
	if err == nil || !strings.Contains(err.Error(), "empty.tar") {
		t.Errorf("with a file that is no image: %v", err)
	}
}

func TestTimeAndUmaskChangeNothing(t *testing.T) {
	if !bytes.Equal(build(t, 0o755, time.Now()), build(t, 0o700, time.Unix(1e9, 0))) {
		t.Error("two builds differ")
	}
}
