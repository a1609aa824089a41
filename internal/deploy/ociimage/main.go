// Command ociimage writes a container image as an OCI archive, without a container engine. Each
// directory becomes the only layer for one processor. The same files give the same bytes.
//
//	ociimage FILE NAME:TAG ENTRYPOINT ARCH=DIRECTORY...
package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
)

const mediaType = "application/vnd.oci.image."

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "ociimage:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 4 || !strings.Contains(args[1], ":") {
		return errors.New("want: FILE NAME:TAG ENTRYPOINT ARCH=DIRECTORY")
	}
	name, files := args[1], layout{"oci-layout": []byte(`{"imageLayoutVersion":"1.0.0"}`)}
	var manifests []object
	for _, arg := range args[3:] {
		arch, dir, _ := strings.Cut(arg, "=")
		plain, err := pack(os.DirFS(dir))
		if err != nil {
			return fmt.Errorf("%s: %w", arg, err)
		}
		config := object{"os": "linux", "architecture": arch, "config": object{"Entrypoint": strings.Fields(args[2])},
			"rootfs": object{"type": "layers", "diff_ids": []string{digest(plain)}}}
		manifest := files.add("manifest.v1+json", encode(object{"schemaVersion": 2, "mediaType": mediaType + "manifest.v1+json",
			"config": files.add("config.v1+json", encode(config)), "layers": []object{files.add("layer.v1.tar+gzip", compress(plain))}}))
		manifest["platform"] = object{"os": "linux", "architecture": arch}
		manifests = append(manifests, manifest)
	}
	image := files.add("index.v1+json", index(manifests...))
	image["annotations"] = object{"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}
	files["index.json"] = index(image)
	return files.write(args[0])
}

type object = map[string]any

// layout holds the files of the archive by name.
type layout map[string][]byte

// add stores a blob, and returns its descriptor.
func (l layout) add(kind string, blob []byte) object {
	sum := digest(blob)
	l["blobs/"+strings.Replace(sum, ":", "/", 1)] = blob
	return object{"mediaType": mediaType + kind, "digest": sum, "size": len(blob)}
}

func (l layout) write(file string) error {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(l)) {
		if err := put(w, &tar.Header{Name: name, Mode: 0o644}, l[name]); err != nil {
			return err
		}
	}
	return errors.Join(w.Close(), os.WriteFile(file, out.Bytes(), 0o644))
}

func index(manifests ...object) []byte {
	return encode(object{"schemaVersion": 2, "mediaType": mediaType + "index.v1+json", "manifests": manifests})
}

func digest(blob []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(blob)) }

func encode(o object) []byte {
	raw, _ := json.Marshal(o) // texts and numbers cannot fail
	return raw
}

func compress(plain []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(plain) // nor can a buffer
	_ = w.Close()
	return out.Bytes()
}

// pack makes a tar of a tree. It leaves out owners, times and the builder's umask.
func pack(tree fs.FS) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		h := &tar.Header{Name: name, Mode: 0o755}
		var content []byte
		switch info, failed := d.Info(); {
		case failed != nil:
			err = failed
		case d.IsDir():
			h.Typeflag, h.Name = tar.TypeDir, name+"/"
		case d.Type() == fs.ModeSymlink:
			h.Typeflag = tar.TypeSymlink
			h.Linkname, err = fs.ReadLink(tree, name)
		default:
			if info.Mode()&0o100 == 0 {
				h.Mode = 0o644
			}
			content, err = fs.ReadFile(tree, name)
		}
		return errors.Join(err, put(w, h, content))
	})
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

func put(w *tar.Writer, h *tar.Header, content []byte) error {
	h.Size = int64(len(content))
	err := w.WriteHeader(h)
	if err == nil {
		_, err = w.Write(content)
	}
	return err
}
