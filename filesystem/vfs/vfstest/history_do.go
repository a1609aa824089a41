package vfstest

import (
	"bytes"
	"fmt"
	"os"

	"github.com/honeyant/honeyant"
)

func pathOf(part int) string {
	if part == partMode {
		part = partLog
	}
	return fmt.Sprint("h/file", part)
}

// do runs the request. It returns an error for a result that the model never allows.
func (in request) do(fs FS) (a answer, err error) {
	name, to, own := fmt.Sprint("h/n", in.name), fmt.Sprint("h/n", in.to), fmt.Sprint("h/t", in.value)
	path := pathOf(in.part)
	switch in.what {
	case "make":
		if err = historyPut(fs, own, os.O_CREATE|os.O_EXCL, content(in.value)); err != nil {
			return a, err
		}
		if a, err = expect(fs.Link(own, name), honeyant.Exist); err == nil {
			err = fs.Remove(own)
		}
		return a, err
	case "create":
		return expect(historyPut(fs, name, os.O_CREATE|os.O_EXCL, nil), honeyant.Exist)
	case "replace":
		if err = historyPut(fs, own, os.O_CREATE|os.O_EXCL, content(in.value)); err != nil {
			return a, err
		}
		return a, fs.Rename(own, name)
	case "unlink":
		return expect(fs.Remove(name), honeyant.NotExist)
	case "rename":
		return expect(fs.Rename(name, to), honeyant.NotExist)
	case "get":
		got, err := historyGet(fs, name)
		if a, err = expect(err, honeyant.NotExist); err == nil && a.kind == 0 {
			a.value, err = valueOf(got, content)
		}
		return a, err
	case "stat":
		at, err := fs.Stat(name)
		a.value = int(at.Size)
		if err != nil {
			return expect(err, honeyant.NotExist)
		}
		return a, nil
	case "chmod":
		return a, fs.Chmod(path, uint32(in.value))
	case "mode":
		at, err := fs.Stat(path)
		return answer{value: int(at.Mode & 0o777)}, err
	case "append":
		return a, historyPut(fs, path, os.O_APPEND, fmt.Appendln(nil, in.value))
	case "log":
		got, err := historyGet(fs, path)
		return answer{text: string(got)}, err
	case "write":
		return a, historyPut(fs, path, 0, filled(in.value, inPlace[in.part-partFiles]))
	case "read":
		got, err := historyGet(fs, path)
		if err == nil {
			a.value, err = valueOf(got, func(value int) []byte { return filled(value, inPlace[in.part-partFiles]) })
		}
		return a, err
	}
	return a, fmt.Errorf("%q is no operation", in.what)
}

// expect turns an error of the given kind into an answer, and returns any other.
func expect(err error, kind honeyant.Kind) (answer, error) {
	if err != nil && honeyant.KindOf(err) == kind {
		return answer{kind: kind}, nil
	}
	return answer{}, err
}

// valueOf returns the value whose content equals got.
func valueOf(got []byte, content func(int) []byte) (value int, err error) {
	if len(got) == 0 {
		return emptyFile, nil
	}
	_, err = fmt.Sscanf(string(got[:min(len(got), 7)]), "%d", &value)
	if err != nil || !bytes.Equal(got, content(value)) {
		return 0, fmt.Errorf("%d bytes that nobody wrote, beginning with %.20q", len(got), got)
	}
	return value, nil
}

// historyPut writes a file with one write, from open to close.
func historyPut(fs FS, path string, flags int, data []byte) error {
	f, err := fs.Open(path, os.O_WRONLY|flags)
	if err != nil {
		return err
	}
	if len(data) > 0 {
		_, err = f.WriteAt(data, 0)
	}
	if e := f.Close(); err == nil {
		err = e
	}
	return err
}

func historyGet(fs FS, path string) ([]byte, error) {
	f, err := fs.Open(path, os.O_RDONLY)
	// Stale means that the file was deleted since the lookup. A kernel would retry too.
	for n := 0; n < 10 && err != nil && honeyant.KindOf(err) == honeyant.Stale; n++ {
		f, err = fs.Open(path, os.O_RDONLY)
	}
	if err != nil {
		return nil, err
	}
	p := make([]byte, 256<<10)
	n, err := f.ReadAt(p, 0)
	if e := f.Close(); err == nil {
		err = e
	}
	return p[:n], err
}
