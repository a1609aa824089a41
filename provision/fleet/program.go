package fleet

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"

	"github.com/honeyant/honeyant"
)

// program is a honeyant for one kind of processor.
type program struct {
	path string
	sum  string

	once       sync.Once // guards what follows
	compressed []byte
	err        error
}

// processor is a supported architecture with its ELF and uname names.
type processor struct {
	arch    string
	machine elf.Machine
	uname   string
}

var processors = []processor{{"amd64", elf.EM_X86_64, "x86_64"}, {"arm64", elf.EM_AARCH64, "aarch64"}}

// archOf converts the output of uname -m to an architecture. Unknown names are returned unchanged.
func archOf(uname string) string {
	for _, p := range processors {
		if p.uname == uname {
			return p.arch
		}
	}
	return uname
}

// readPrograms finds a program for each kind of processor: this one, those that are named, and
// honeyant-linux-ARCH beside this one.
func readPrograms(o Options) (map[string]*program, error) {
	own, named := o.Program, o.Programs
	if o.Build == nil {
		named = append([]string{own}, named...)
	}
	all := map[string]*program{}
	for _, path := range named {
		arch, err := archOfFile(path)
		if err != nil {
			return nil, honeyant.E("fleet.program", honeyant.Invalid, path, err)
		}
		if all[arch], err = newProgram(path); err != nil {
			return nil, err
		}
	}
	beside := own
	if real, err := filepath.EvalSymlinks(own); err == nil {
		beside = real
	}
	for _, p := range processors {
		path := filepath.Join(filepath.Dir(beside), "honeyant-linux-"+p.arch)
		if arch, err := archOfFile(path); all[p.arch] == nil && err == nil && arch == p.arch {
			if all[arch], err = newProgram(path); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// provide builds the programs that are missing for the machines that need one.
func (f *fleet) provide(ctx context.Context, needs func(*host) bool) (err error) {
	for _, h := range f.hosts {
		if f.o.Build != nil && h.err == nil && f.programs[h.arch] == nil && needs(h) {
			if f.programs[h.arch], err = f.build(ctx, "honeyant", h.arch); err != nil {
				return honeyant.E("fleet", honeyant.NotPermitted, "", fmt.Errorf("nothing was changed, because %w", err))
			}
		}
	}
	return nil
}

func (f *fleet) build(ctx context.Context, name, arch string) (*program, error) {
	if !slices.ContainsFunc(processors, func(p processor) bool { return p.arch == arch }) {
		return nil, fmt.Errorf("%s does not support %s", name, arch)
	}
	path, err := f.o.Build(ctx, name, arch)
	if err != nil {
		return nil, err
	}
	return newProgram(path)
}

func archOfFile(path string) (string, error) {
	f, err := elf.Open(path)
	var bad *elf.FormatError
	if errors.As(err, &bad) {
		return "", errors.New("it is not a Linux program")
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	for _, p := range processors {
		if p.machine == f.Machine {
			return p.arch, nil
		}
	}
	return "", fmt.Errorf("it is a program for %s, which honeyant does not support", f.Machine)
}

func newProgram(path string) (*program, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, honeyant.E("fleet.program", honeyant.Other, path, err)
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return nil, honeyant.E("fleet.program", honeyant.Other, path, err)
	}
	return &program{path: path, sum: hex.EncodeToString(h.Sum(nil))}, nil
}

// bytes returns the program as it is sent.
func (p *program) bytes() ([]byte, error) {
	p.once.Do(func() {
		raw, err := os.ReadFile(p.path)
		if err != nil {
			p.err = err
			return
		}
		var b bytes.Buffer
		w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is a good one
		_, err = w.Write(raw)
		p.err = errors.Join(err, w.Close())
		p.compressed = b.Bytes()
	})
	return p.compressed, p.err
}
