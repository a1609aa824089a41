// This file finds data that a container has written to its own layer. It reads the overlay's upper
// directory, which is quicker than the engine's comparison with the image. A file that cannot be
// examined counts as data.

package compose

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// settingDirs are where the entry points of images write settings at each start.
var settingDirs = []string{"/etc", "/usr/local/etc"}

// traces are what a person's shell and its tools leave in a home.
var traces = lazyregexp.New(`/\.(\w+_history|lesshst|viminfo|wget-hsts)$`)

// Layer has the data that a container has written outside its volumes.
type Layer struct {
	Container Container
	Dirs      []string // the topmost ones
	Files     []string // databases among the files of the image, which no volume can replace
}

// Paths returns the directories and the files.
func (l Layer) Paths() []string { return slices.Concat(l.Dirs, l.Files) }

// Disposable reports whether only databases count as data in its layers.
func (p Project) Disposable() bool { return slices.Contains(p.Ignored, spec.AllLayers) }

// Layers returns those that have data.
func (p Project) Layers(ctx context.Context) (all []Layer, _ error) {
	containers, err := p.Containers(ctx)
	for _, c := range containers {
		var err error
		l := Layer{Container: c}
		if p.Disposable() {
			l.Dirs, l.Files, err = p.view(ctx, c).databases(ctx)
		} else {
			l.Dirs, err = p.view(ctx, c).written(ctx)
		}
		if err != nil && err != errAbsent && !c.isGoing(ctx) {
			return nil, err
		}
		if len(l.Paths()) > 0 {
			all = append(all, l)
		}
	}
	return all, err
}

// isGoing explains a failed look at a layer, as at that of a copy which a deploy has replaced.
func (c *Container) isGoing(ctx context.Context) bool {
	found, err := inspect[struct{ State struct{ Status string } }](ctx, c.target("json"))
	return err == nil && (found == nil || found.State.Status == "removing")
}

// Stamp is cheap. It changes with the containers, and with the data in layers that are overlays.
func (p Project) Stamp(ctx context.Context) (stamp string) {
	containers, _ := p.Containers(ctx) // that changes it too
	for _, c := range containers {
		count, newest := p.view(ctx, c).glance()
		stamp += fmt.Sprintln(c.ID, count, newest)
	}
	return stamp
}

// layerView examines one container.
type layerView struct {
	Container
	upper   string // "" if it is not known
	skipped []string
}

func (p Project) view(ctx context.Context, c Container) *layerView {
	v := &layerView{Container: c, upper: c.upperDir(ctx), skipped: slices.Clone(settingDirs)}
	for _, key := range p.Ignored {
		v.skipped = append(v.skipped, strings.TrimPrefix(key, c.Service()+":"))
	}
	for _, m := range c.Mounts {
		v.skipped = append(v.skipped, m.Destination)
	}
	return v
}

func (c *Container) upperDir(ctx context.Context) string {
	var found struct {
		State       struct{ Pid int }
		GraphDriver struct{ Data struct{ UpperDir string } }
	}
	_ = ask(ctx, http.MethodGet, c.target("json"), &found) // then it has none
	upper := found.GraphDriver.Data.UpperDir
	mounts, _ := proc.Of(found.State.Pid).Mounts() // only they tell it under containerd's image store
	for _, m := range mounts {
		_, rest, has := strings.Cut(m.Options, ",upperdir=")
		if has && m.Point == "/" && upper == "" && m.Root == "/" {
			upper, _, _ = strings.Cut(rest, ",")
		}
	}
	if info, err := os.Lstat(upper); err != nil || !info.IsDir() {
		return ""
	}
	return upper
}

func (v *layerView) skips(file string) bool {
	within := func(dir string) bool { return dir == "/" || strings.HasPrefix(file+"/", dir+"/") }
	return spec.IsScratchPlace(file) || traces.MatchString(file) || slices.ContainsFunc(v.skipped, within)
}

// glance counts the files of the upper directory that may have data.
func (v *layerView) glance() (count int, newest int64) {
	if v.upper == "" {
		return 1, 0
	}
	v.walk(func(_ string, info fs.FileInfo) {
		count++
		if info != nil {
			newest = max(newest, info.ModTime().UnixNano())
		}
	})
	return count, newest
}

// walk visits those files, by their paths in the container. info is nil after an error.
func (v *layerView) walk(visit func(file string, info fs.FileInfo)) {
	_ = filepath.Walk(v.upper, func(name string, info fs.FileInfo, err error) error { // it returns no error
		file := strings.TrimPrefix(name, v.upper)
		skipped := v.skips(file)
		switch {
		case err != nil:
			visit(file, nil)
		case skipped && info.IsDir():
			return fs.SkipDir
		case !skipped && !spec.IsScratchFile(name, info.Mode(), info.Size()):
			visit(file, info)
		}
		return nil
	})
}

// difference is how a layer differs from its image.
type difference struct {
	files []string        // that may have data
	fresh map[string]bool // the paths that the image lacks
}

func (v *layerView) compare(ctx context.Context) (difference, error) {
	const added, deleted = 1, 2
	var changes []struct {
		Path string
		Kind int
	}
	d, parents := difference{fresh: map[string]bool{}}, map[string]bool{}
	if err := ask(ctx, http.MethodGet, v.target("changes"), &changes); err != nil {
		return d, err
	}
	for _, change := range changes {
		parents[path.Dir(change.Path)] = true
		d.fresh[change.Path] = change.Kind == added
	}
	for _, change := range changes {
		file := change.Path
		if change.Kind != deleted && !parents[file] && !v.skips(file) {
			d.files = append(d.files, file)
		}
	}
	return d, ctx.Err()
}

func (v *layerView) written(ctx context.Context) (dirs []string, _ error) {
	if count, _ := v.glance(); count == 0 {
		return nil, nil
	}
	d, err := v.compare(ctx)
	if err != nil {
		return nil, err
	}
	for _, file := range d.files {
		known := slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(file, dir+"/") })
		if known || !v.hasData(ctx, file, d.fresh[file]) {
			continue
		}
		dir := path.Dir(file)
		for dir != "/" && d.fresh[path.Dir(dir)] {
			dir = path.Dir(dir)
		}
		if dir == "/" {
			dir = file
		}
		dirs = slices.DeleteFunc(dirs, func(below string) bool { return strings.HasPrefix(below, dir+"/") })
		dirs = append(dirs, dir)
	}
	slices.Sort(dirs)
	return dirs, ctx.Err()
}

// Hidden returns a file of the image that a volume made of a directory would hide, or "". The
// directory has been exported to a copy.
func (p Project) Hidden(ctx context.Context, c Container, dir, exported string) (file string, _ error) {
	v := p.view(ctx, c)
	d, err := v.compare(ctx)
	if err != nil || d.fresh[dir] {
		return "", err
	}
	err = filepath.Walk(exported, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		inner := dir + strings.TrimPrefix(name, exported)
		fresh, changed := d.fresh[inner]
		isOwn := fresh || changed && info.ModTime().Unix() >= v.Created
		isMounted := slices.ContainsFunc(c.Mounts, func(m ContainerMount) bool { return spec.KeyWithin(inner, m.Destination) })
		if isOwn || isMounted || isPlaceholder(name, info) {
			return nil
		}
		file = inner
		return fs.SkipAll
	})
	return file, err
}

// isPlaceholder is also true of the files that only keep a directory in git.
func isPlaceholder(name string, info fs.FileInfo) bool {
	return spec.IsScratchFile(name, info.Mode(), info.Size()) || slices.Contains([]string{".gitignore", ".gitkeep", ".keep"}, info.Name())
}

// hasData is false for a file of the image that has only got another owner or mode.
func (v *layerView) hasData(ctx context.Context, file string, fresh bool) bool {
	info, err := v.stat(ctx, file)
	if err != nil {
		return err != errAbsent
	}
	return !spec.IsScratchFile(file, info.Mode, info.Size) && (fresh || info.Mtime.Unix() >= v.Created)
}

type fileStat struct {
	Size  int64
	Mode  fs.FileMode
	Mtime time.Time
}

func (v *layerView) stat(ctx context.Context, file string) (info fileStat, _ error) {
	if v.upper != "" {
		if found, err := os.Lstat(v.upper + file); err == nil {
			return fileStat{found.Size(), found.Mode(), found.ModTime()}, nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	resp, err := request(ctx, http.MethodHead, v.target("archive?path="+url.QueryEscape(file)), nil)
	if err != nil {
		return info, err
	}
	defer resp.Body.Close()
	header := strings.NewReader(resp.Header.Get("X-Docker-Container-Path-Stat"))
	err = json.NewDecoder(base64.NewDecoder(base64.StdEncoding, header)).Decode(&info)
	return info, err
}
