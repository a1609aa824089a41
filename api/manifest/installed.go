// This file reads which release an application's directory has.

package manifest

import (
	"bufio"
	"io"
	"strings"
)

// StateFile begins with a line that has the sum of the installed release. During an install, that
// line is empty. Package release writes it.
const StateFile = ".release"

// ReadInstalled returns that line of a StateFile.
func ReadInstalled(state io.Reader) (sum string, _ error) {
	const longest = 100
	line, err := bufio.NewReader(io.LimitReader(state, longest)).ReadString('\n')
	if err == io.EOF {
		return "", nil
	}
	return strings.TrimSpace(line), err
}
