package engine

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"runtime"
	"strings"
	"testing"
	"time"
)

// Registry serves one image under every name. layer is a file from Image, and config has the
// image's settings, such as Cmd.
func Registry(t *testing.T, layer string, config map[string]any) http.Handler {
	t.Helper()
	const kind = "application/vnd.docker."
	const manifestType = kind + "distribution.manifest.v2+json"
	blobs := map[string][]byte{}
	add := func(mediaType string, blob []byte) map[string]any {
		digest := fmt.Sprintf("sha256:%x", sha256.Sum256(blob))
		blobs[digest] = blob
		return map[string]any{"mediaType": mediaType, "size": len(blob), "digest": digest}
	}
	files, err1 := os.ReadFile(layer)
	only := add(kind+"image.rootfs.diff.tar.gzip", files) // the engine sees that it is not compressed
	image, err2 := json.Marshal(map[string]any{"os": "linux", "architecture": runtime.GOARCH, "config": config,
		"rootfs": map[string]any{"type": "layers", "diff_ids": []any{only["digest"]}}})
	manifest, err3 := json.Marshal(map[string]any{"schemaVersion": 2, "mediaType": manifestType,
		"config": add(kind+"container.image.v1+json", image), "layers": []any{only}})
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Docker-Distribution-API-Version", "registry/2.0")
		blob := blobs[path.Base(r.URL.Path)]
		if strings.Contains(r.URL.Path, "/manifests/") {
			blob = manifest
			w.Header().Set("Content-Type", manifestType)
		}
		w.Header().Set("Docker-Content-Digest", fmt.Sprintf("sha256:%x", sha256.Sum256(blob)))
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(blob))
	})
}
