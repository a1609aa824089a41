package supervisor

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
)

// saved is what `docker save` prints for an image with a large layer for each letter.
func saved(t *testing.T, letters string) []byte {
	var whole bytes.Buffer
	out := tar.NewWriter(&whole)
	for _, c := range letters {
		layer := strings.Repeat(string(c), 2*largestInline)
		check(t, copyEntryOf(out, &tar.Header{Name: string(c) + "/layer.tar", Size: int64(len(layer))}, strings.NewReader(layer)))
	}
	check(t, copyEntryOf(out, &tar.Header{Name: "manifest.json", Size: int64(len(letters))}, strings.NewReader(letters)))
	check(t, out.Close())
	return whole.Bytes()
}

type layerRig struct {
	imageStore
	store layerStore
}

func newLayerRig(t *testing.T) layerRig {
	r := newRig(t)
	root, err := os.OpenRoot(r.Dir)
	check(t, err)
	t.Cleanup(func() { root.Close() })
	check(t, makePrivate(root, imagesDir))
	return layerRig{imageStore{&r.Service}, layerStore{root, t.TempDir(), func(int64) error { return nil }}}
}

func (r layerRig) layers() []string {
	all, _ := filepath.Glob(filepath.Join(r.Dir, layersDir, "*"))
	return all
}

func TestEachLayerIsStoredOnceAndStaysWhileItIsNeeded(t *testing.T) {
	r := newLayerRig(t)
	pin := spec.PinnedImage{Sum: "sum", Archive: "stored"}
	record := &spec.DataRecord{Images: map[string]spec.PinnedImage{"ab": pin, "ac": pin}}
	for letters := range record.Images {
		var rest, whole bytes.Buffer
		check(t, r.store.split(&rest, bytes.NewReader(saved(t, letters))))
		check(t, r.store.root.WriteFile(r.archiveOf(letters, pin), rest.Bytes(), 0o600))
		check(t, r.store.join(&whole, &rest, nil))
		if !bytes.Equal(whole.Bytes(), saved(t, letters)) {
			t.Errorf("the engine gets another image than %s", letters)
		}
	}
	check(t, r.pruneImages(r.store.root, record))
	if len(r.layers()) != 3 {
		t.Errorf("two images on one base have %q", r.layers())
	}
	delete(record.Images, "ab")
	check(t, r.pruneImages(r.store.root, record))
	if len(r.layers()) != 2 || !r.isStored("ac", pin) || r.isStored("ab", pin) {
		t.Errorf("the second image has %q", r.layers())
	}
	check(t, os.Remove(r.layers()[0]))
	if r.isStored("ac", pin) {
		t.Error("an image that lacks a layer would not be stored again")
	}
}

func TestAnArchiveOfTheReleaseStillLoads(t *testing.T) {
	var whole bytes.Buffer
	check(t, newLayerRig(t).store.join(&whole, bytes.NewReader(saved(t, "ab")), nil))
	if !bytes.Equal(whole.Bytes(), saved(t, "ab")) {
		t.Error("the engine gets another image")
	}
}

func TestNoPartOfALayerPassesForTheWhole(t *testing.T) {
	r, image := newLayerRig(t), saved(t, "a")
	cutOff := io.MultiReader(bytes.NewReader(image[:largestInline]), iotest.ErrReader(errors.New("power cut")))
	refused(t, r.store.split(io.Discard, cutOff), "power cut")
	check(t, r.store.root.WriteFile(layersDir+"/part", []byte("of an earlier crash"), 0o600))
	var rest, whole bytes.Buffer
	check(t, r.store.split(&rest, bytes.NewReader(image)))
	if len(r.layers()) != 1 {
		t.Fatalf("it has %q", r.layers())
	}
	check(t, os.WriteFile(r.layers()[0], bytes.Repeat([]byte("b"), 2*largestInline), 0o600))
	refused(t, r.store.join(&whole, &rest, nil), "somebody has changed")
	if _, err := namedLayers(&whole); err == nil {
		t.Error("the engine gets a whole archive")
	}
}

func TestAnImageIsItsWholeConfiguration(t *testing.T) {
	image := func(more string) (i *compose.Image) {
		check(t, json.Unmarshal(fmt.Appendf(nil, `{"RootFS": {"Layers": ["a"]}, "Config": {"Cmd": ["run"]%s}}`, more), &i))
		return i
	}
	const ofRelease = "91cbfbeea84d44abb79af9064bce2c6e"
	plain := image("")
	if !plain.Has(ofRelease) || !image(`, "Labels": {}, "Healthcheck": null, "Hostname": ""`).Has(plain.Sum()) {
		t.Error("0.7.0 or another engine would take it for another image")
	}
	for _, more := range []string{`"Healthcheck": {"Test": ["CMD"]}`, `"StopSignal": "9"`, `"Labels": {"a": "b"}`, `"ExposedPorts": {"80/tcp": {}}`} {
		if image(", " + more).Has(plain.Sum()) {
			t.Errorf("%s makes no other image", more)
		}
	}
}
