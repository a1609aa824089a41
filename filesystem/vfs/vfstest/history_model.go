package vfstest

import (
	"bytes"
	"fmt"

	"github.com/anishathalye/porcupine"

	"github.com/honeyant/honeyant"
)

// request is one operation. Each is atomic: a file either gets its name after it is closed, or fits
// into a page.
type request struct {
	part  int    // the partition of the history that it belongs to
	what  string // see do
	name  int    // index of the name, below names
	to    int
	value int
}

// answer is the result of a request. Kind 0 means success.
type answer struct {
	kind  honeyant.Kind
	value int
	text  string
	lost  bool // its outcome is unknown
}

const (
	names     = 4
	partNames = 0
	partLog   = 1 // a file that is only appended to
	partMode  = 2 // of the log
	partFiles = 3 // and above: files that are written in place, from open to close
	emptyFile = 1 // the value of an empty file
)

var (
	inPlace = []int{8, 3000, 4096}                  // their sizes
	sizes   = []int{8, 3000, 4096, 20_000, 150_000} // sizes of the named files, by value
)

// state models one partition: a value for each name (0 if absent), a single value, or a text.
type state struct {
	at   [names]int
	text string
}

var model = porcupine.Model{
	Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
		parts := make([][]porcupine.Operation, partFiles+len(inPlace))
		for _, op := range all {
			p := op.Input.(request).part
			parts[p] = append(parts[p], op)
		}
		return parts
	},
	Init: func() any { return state{} },
	Step: func(at, input, output any) (bool, any) {
		s, in, out := at.(state), input.(request), output.(answer)
		want := s.step(in)
		return out.lost || want == out, s
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v -> %+v", input, output) },
}

// step does an operation, as a file system with a single client would.
func (s *state) step(in request) (a answer) {
	there := s.at[in.name]
	switch in.what {
	case "make", "create": // exclusive creation, with content or without
		if there != 0 {
			return answer{kind: honeyant.Exist}
		}
		s.at[in.name] = in.value
	case "replace", "write", "chmod":
		s.at[in.name] = in.value
	case "unlink", "rename":
		if there == 0 {
			return answer{kind: honeyant.NotExist}
		}
		s.at[in.name] = 0
		if in.what == "rename" {
			s.at[in.to] = there
		}
	case "get", "stat":
		if there == 0 {
			return answer{kind: honeyant.NotExist}
		}
		if a.value = there; in.what == "stat" {
			a.value = len(content(there))
		}
	case "list":
		a.value = min(there, 1)
	case "read", "mode":
		a.value = there
	case "append":
		s.text += fmt.Sprintln(in.value)
	case "log":
		a.text = s.text
	}
	return a
}

func content(value int) []byte {
	if value <= emptyFile {
		return nil
	}
	return filled(value, sizes[value%len(sizes)])
}

func filled(value, size int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%07d\n", value), size/8) }
