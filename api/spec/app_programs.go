// This file says where a release keeps programs of its own. Package isolation makes a PATH of that.

package spec

// ProgramDirs are the directories into which package managers put a project's programs.
var ProgramDirs = []string{".venv/bin", "node_modules/.bin", "vendor/bin"}

// StandIns has the programs that run under another name on a machine that lacks that name.
var StandIns = map[string]string{"python": "python3", "pip": "pip3"}

// HasBuild reports whether the colony builds the release, which may then have programs that no
// deploy has sent.
func (s *AppSpec) HasBuild() bool { return s.Build != "" }
