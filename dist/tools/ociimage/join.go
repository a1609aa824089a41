package main

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
)

func join(args []string) error {
	if len(args) < 3 {
		return errors.New("want: join FILE NAME:TAG ARCHIVE")
	}
	files := layout{}
	var manifests []object
	for _, archive := range args[2:] {
		blobs, found, err := readImage(archive)
		if err != nil {
			return fmt.Errorf("%s: %w", archive, err)
		}
		maps.Copy(files, blobs)
		manifests = append(manifests, found...)
	}
	files.name(args[1:2], manifests)
	return files.write(args[0])
}

// readImage returns the files of an archive without its names, and the manifest of each processor.
func readImage(archive string) (layout, []object, error) {
	files, err := readLayout(archive)
	if err != nil {
		return nil, nil, err
	}
	var names, image struct{ Manifests []object }
	err = json.Unmarshal(files["index.json"], &names)
	if err != nil || len(names.Manifests) == 0 {
		return nil, nil, errors.New("it holds no image")
	}
	list := fileOf(names.Manifests[0])
	err = json.Unmarshal(files[list], &image)
	delete(files, list)
	delete(files, "manifest.json")
	return files, image.Manifests, err
}

func readLayout(archive string) (layout, error) {
	f, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	files, r := layout{}, tar.NewReader(f)
	for {
		h, err := r.Next()
		if err == io.EOF {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		files[h.Name], err = io.ReadAll(r)
		if err != nil {
			return nil, err
		}
	}
}
