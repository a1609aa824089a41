// This file makes an application's .env readable in containers that bind it, although it is a link
// to the machine's /run. They cannot write to it, since the machine's copy is temporary.

package compose

import (
	"path"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// bindDotEnv takes the project's directory, and the target of its link.
func bindDotEnv(service *yaml.Node, dir, target string) {
	if !spec.IsDotEnvTarget(target) {
		return
	}
	volumes, seesLink := &yaml.Node{Kind: yaml.SequenceNode}, false
	for _, n := range field(service, "volumes").Content {
		var m Mount
		_ = n.Decode(&m) // then it is no bind
		switch {
		case m.Type != "bind":
		case path.Clean(m.Source) == path.Join(dir, source.EnvFile):
			n = quoted(target + ":" + m.Target + ":ro")
		case spec.KeyWithin(path.Clean(dir), path.Clean(m.Source)):
			seesLink = true
		}
		volumes.Content = append(volumes.Content, n)
	}
	if seesLink {
		volumes.Content = append(volumes.Content, quoted(target+":"+target+":ro"))
	}
	if len(volumes.Content) > 0 {
		set(service, "volumes", volumes)
	}
}
