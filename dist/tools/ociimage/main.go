// Command ociimage writes a container image as an OCI archive, without a container engine. Each
// directory becomes the only layer for one processor. The same files give the same bytes.
// An archive for one processor also suits versions of Docker that know only their own format.
//
//	ociimage [-cmd WORDS] [-env WORDS] FILE NAME:TAG[,NAME:TAG...] ENTRYPOINT ARCH=DIRECTORY...
//	ociimage join FILE NAME:TAG ARCHIVE...
//
// The second form makes one image for all processors of such archives, as a registry wants it.
package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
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
	if len(args) > 0 && args[0] == "join" {
		return join(args[1:])
	}
	flags := flag.NewFlagSet("ociimage", flag.ContinueOnError)
	cmd, env := flags.String("cmd", "", "default arguments"), flags.String("env", "", "variables, as NAME=VALUE")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if args = flags.Args(); len(args) < 4 || !strings.Contains(args[1], ":") {
		return errors.New("want: FILE NAME:TAG ENTRYPOINT ARCH=DIRECTORY")
	}
	names, files := strings.Split(args[1], ","), layout{}
	process := object{"Entrypoint": strings.Fields(args[2]), "Cmd": strings.Fields(*cmd), "Env": strings.Fields(*env)}
	var manifests []object
	for _, arg := range args[3:] {
		arch, dir, _ := strings.Cut(arg, "=")
		plain, err := pack(os.DirFS(dir))
		if err != nil {
			return fmt.Errorf("%s: %w", arg, err)
		}
		config := files.add("config.v1+json", encode(object{"os": "linux", "architecture": arch, "config": process,
			"rootfs": object{"type": "layers", "diff_ids": []string{digest(plain)}}}))
		layer := files.add("layer.v1.tar+gzip", compress(plain))
		manifest := files.add("manifest.v1+json", encode(object{"schemaVersion": 2, "mediaType": mediaType + "manifest.v1+json",
			"config": config, "layers": []object{layer}}))
		manifest["platform"] = object{"os": "linux", "architecture": arch}
		manifests = append(manifests, manifest)
		if len(args[3:]) == 1 {
			files["manifest.json"] = encode([]object{{"Config": fileOf(config), "RepoTags": names, "Layers": []string{fileOf(layer)}}})
		}
	}
	files.name(names, manifests)
	return files.write(args[0])
}

type object = map[string]any

// layout holds the files of the archive by name.
type layout map[string][]byte

// add stores a blob, and returns its descriptor.
func (l layout) add(kind string, blob []byte) object {
	descriptor := object{"mediaType": mediaType + kind, "digest": digest(blob), "size": len(blob)}
	l[fileOf(descriptor)] = blob
	return descriptor
}

// name lists the manifests as one image, under each of the names.
func (l layout) name(names []string, manifests []object) {
	var images []object
	for _, name := range names {
		image := l.add("index.v1+json", index(manifests...))
		image["annotations"] = object{"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name}
		images = append(images, image)
	}
	l["index.json"] = index(images...)
	l["oci-layout"] = []byte(`{"imageLayoutVersion":"1.0.0"}`)
}

func fileOf(descriptor object) string {
	return "blobs/" + strings.Replace(descriptor["digest"].(string), ":", "/", 1)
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

func encode(o any) []byte {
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
