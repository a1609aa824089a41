// This file protects uploads that came with an early release and look like code. A deploy removes
// none from a directory that the application writes to, until a person has said whether that
// directory is data or code.

package deploy

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/loss"
	"github.com/honeyant/honeyant/internal/shell"
)

// codeEndings belong to files that must be able to go at once, such as a script with a flaw.
var codeEndings = strings.Fields(".php .phtml .py .rb .pl .cgi .sh .js .mjs .cjs .ts .jsx .tsx .css .map .html .erb .twig")

// Caches and logs are no uploads, and say nothing about the files beside them.
var (
	scratchNames   = strings.Fields("cache caches tmp temp log logs sessions error_log")
	scratchEndings = strings.Fields(".cache .log .lock .pid .tmp")
)

// mayBeUpload judges a path by its names alone.
func mayBeUpload(name string) bool {
	return !slices.Contains(codeEndings, path.Ext(strings.ToLower(name))) && !strings.HasPrefix(path.Base(name), ".") && !isScratch(name)
}

func isScratch(name string) bool {
	name = strings.ToLower(name)
	isScratchName := func(part string) bool { return slices.Contains(scratchNames, part) }
	return slices.Contains(scratchEndings, path.Ext(name)) || slices.ContainsFunc(strings.Split(name, "/"), isScratchName)
}

// checkUploads takes the files that a release would remove from the directory.
func checkUploads(a *Application, dir *os.Root, before, next *manifest.Manifest, removed []string) error {
	byFolder := map[string][]string{}
	code := spec.PathsOf(a.roles.Code)
	for _, name := range removed {
		folder := uploadFolder(name)
		if folder != "" && !code.Covers(name) {
			byFolder[folder] = append(byFolder[folder], name)
		}
	}
	if len(byFolder) == 0 {
		return nil
	}
	deployed, written := spec.Paths{}, spec.Paths{}
	for _, e := range slices.Concat(before.Entries, next.Entries) {
		deployed[e.Path] = true
	}
	for folder := range byFolder {
		has, err := hasOwnFiles(dir, folder, deployed)
		if err != nil {
			return err
		}
		if has {
			written[folder] = true
		}
	}
	if len(written) == 0 {
		return nil
	}
	var files, words []string
	for _, folder := range written.Sorted() {
		files, words = append(files, byFolder[folder]...), append(words, shell.Word(folder))
	}
	return loss.Person{Say: a.Say}.Accept(loss.Loss{
		What: "This release would remove files that may be uploads, because the application writes beside them:" + listPaths(printable(files)),
		Advice: fmt.Sprintf("To keep them for good, add --data %s. To remove them, now and in later deploys, add --code %s",
			strings.Join(words, " --data "), strings.Join(words, " --code ")),
	})
}

// uploadFolder returns the directory that stands for a file, or "" if the file is no upload.
// Numbered directories, as in uploads/2027/01, count as a part of the one above.
func uploadFolder(name string) string {
	if !mayBeUpload(name) || spec.IsPackagePath(name) || strings.Contains(name, "/.next/server/") {
		return ""
	}
	top, _, isNested := strings.Cut(name, "/")
	folder := path.Dir(name)
	isBelowPublic := top == "public" && folder != top // public/uploads is usual
	if !isNested || slices.Contains(builtDirs, top) && !isBelowPublic {
		return ""
	}
	for folder != top && isNumber(path.Base(folder)) {
		folder = path.Dir(folder)
	}
	return folder
}

func isNumber(name string) bool { return strings.Trim(name, "0123456789-") == "" }

// hasOwnFiles reports whether a folder has a possible upload that no release has brought.
func hasOwnFiles(root *os.Root, folder string, deployed spec.Paths) (bool, error) {
	const piece = 4096
	d, err := root.OpenFile(folder, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer d.Close()
	for err == nil {
		var entries []fs.DirEntry
		entries, err = d.ReadDir(piece)
		for _, e := range entries {
			name := path.Join(folder, e.Name())
			if !deployed[name] && mayBeUpload(name) && e.Type() != fs.ModeSymlink && !source.Leftovers.Match(name, e.IsDir()) {
				return true, nil
			}
			if !e.IsDir() || !isNumber(e.Name()) {
				continue
			}
			has, err := hasOwnFiles(root, name, deployed)
			if has || err != nil {
				return has, err
			}
		}
	}
	if err == io.EOF {
		return false, nil
	}
	return false, err
}
