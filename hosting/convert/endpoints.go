// This file declares the parts of the daemon's methods that the conversion needs. Package setup
// has all of them, but hosting may not import that.

package convert

import "github.com/honeyant/honeyant/internal/endpoint"

const (
	setupLsMethod    endpoint.Method[endpoint.None, []setupMachine] = "setup.ls"
	setupNamesMethod endpoint.Method[setupMachine, setupFiles]      = "setup.names"
	setupGetMethod   endpoint.Method[setupMachine, setupFiles]      = "setup.get"
)

type setupMachine struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Removed bool   `json:"removed"`
}

type setupFiles struct {
	Files map[string][]byte `json:"files"`
}
