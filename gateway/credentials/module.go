// Caddy makes its modules anew at each load, but locks and half-written certificates must outlast a
// load. So the module only names the storage that Start has made.

package credentials

import (
	"fmt"
	"sync"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/certmagic"
)

const moduleName = "honeyant_registry"

var (
	storages sync.Map // *storage, by the directory of its copy
	register = sync.OnceFunc(func() {
		caddy.RegisterModule(new(module))
		caddy.RegisterModule(new(persistentIssuer))
	})
)

func publish(dir string, s *storage) {
	register()
	storages.Store(dir, s)
}

type module struct {
	Copy    string `json:"copy"`
	storage *storage
}

// CaddyModule implements caddy.Module.
func (*module) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: "caddy.storage." + moduleName, New: func() caddy.Module { return new(module) }}
}

// Provision implements caddy.Provisioner.
func (m *module) Provision(ctx caddy.Context) error {
	s, ok := storages.Load(m.Copy)
	if !ok {
		return fmt.Errorf("the storage %s is only for the colony's sites; see: honeyant help users", moduleName)
	}
	m.storage = s.(*storage)
	if own := ctx.Storage(); own != nil {
		m.storage.certificates.takeOverFrom(own)
	}
	return nil
}

// CertMagicStorage implements caddy.StorageConverter.
func (m *module) CertMagicStorage() (certmagic.Storage, error) { return m.storage, nil }
