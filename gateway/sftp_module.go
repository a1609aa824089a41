package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"path/filepath"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig"
	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/certmagic"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/sftp"
	"github.com/honeyant/honeyant/internal/inflight"
)

// SFTPApp is the name of the SFTP server among Caddy's apps.
const SFTPApp = "honeyant_sftp"

// hostKeys are in sftp/ of Caddy's storage, beside the certificates. The first is the usual one.
var hostKeys = []struct {
	name     string
	generate func() ([]byte, error)
}{{"host_key", sftp.NewHostKey}, {"host_key_ecdsa", sftp.NewECDSAHostKey}, {"host_key_rsa", sftp.NewRSAHostKey}}

// sftpConfig identifies a server: its sessions outlive a reload that leaves this as it is.
type sftpConfig struct {
	Listen string        `json:"listen"`
	Root   string        `json:"root"`
	Users  string        `json:"users,omitempty"` // users.DefaultFile
	Expose access.Expose `json:"expose,omitzero"`

	HostKeys string `json:"host_keys,omitempty"` // a directory that stands in for Caddy's storage
}

// sftpModule serves a directory over SFTP.
type sftpModule struct {
	sftpConfig

	shared   *shared
	ctx      caddy.Context
	address  caddy.NetworkAddress
	listener net.Listener
}

// CaddyModule is Caddy's.
func (m *sftpModule) CaddyModule() caddy.ModuleInfo {
	return caddy.ModuleInfo{ID: SFTPApp, New: func() caddy.Module { return &sftpModule{shared: m.shared} }}
}

// Provision checks the configuration.
func (m *sftpModule) Provision(ctx caddy.Context) (err error) {
	m.ctx = ctx
	access.Announce(ctx, access.FrontEnd{Dir: m.Root, Visitor: access.Visitor{Users: openUsers(m.Users)}})
	m.address, err = caddy.ParseNetworkAddress(m.Listen)
	if err != nil || m.address.StartPort == 0 || m.address.PortRangeSize() != 1 {
		return errors.New("sftp: listen on one port, such as :2022 or 10.0.0.1:2022")
	}
	if !filepath.IsAbs(m.Root) {
		return fmt.Errorf("sftp %q: write the whole path of a directory", m.Root)
	}
	return nil
}

// Start listens.
func (m *sftpModule) Start() error {
	socket, err := m.address.Listen(m.ctx, 0, net.ListenConfig{})
	if err != nil {
		return err
	}
	var ok bool
	if m.listener, ok = socket.(net.Listener); !ok {
		return errors.Join(errors.New("SFTP needs a TCP address"), socket.(io.Closer).Close())
	}
	server, err := keep(m.shared, m.sftpConfig, func() (*sftp.Server, error) {
		var keys []ssh.Signer
		var fingerprints []any
		storage := m.ctx.Storage()
		if m.HostKeys != "" {
			storage = &certmagic.FileStorage{Path: m.HostKeys}
		}
		for _, kind := range hostKeys {
			key, err := hostKey(m.ctx, storage, "sftp/"+kind.name, kind.generate)
			if err != nil {
				return nil, fmt.Errorf("sftp/%s in %v: %w", kind.name, storage, err)
			}
			keys, fingerprints = append(keys, key), append(fingerprints, kind.name, ssh.FingerprintSHA256(key.PublicKey()))
		}
		log := m.ctx.Slogger()
		log.Info("SFTP serves", append([]any{"address", m.listener.Addr().String(), "root", m.Root}, fingerprints...)...)
		server := sftp.New(m.shared.checkedDir(m.ctx, m.Root).Files(), openUsers(m.Users), keys[0], log)
		server.AddFallbackKeys(keys[1:]...)
		server.Expose = m.Expose
		return server, nil
	})
	if err != nil {
		return errors.Join(err, m.listener.Close())
	}
	go server.Serve(m.listener)
	return nil
}

// Stop ends the sessions too, unless the next configuration has the same server.
func (m *sftpModule) Stop() error {
	_, err := m.shared.servers.Delete(m.sftpConfig)
	return errors.Join(err, m.listener.Close())
}

// hostKey loads the key or makes it. Gateways that share their storage share the key.
func hostKey(ctx context.Context, storage certmagic.Storage, name string, generate func() ([]byte, error)) (ssh.Signer, error) {
	ctx, cancel := context.WithTimeout(ctx, inflight.Defaults().FileRead)
	defer cancel()
	if err := storage.Lock(ctx, name); err != nil {
		return nil, err
	}
	defer storage.Unlock(ctx, name)
	text, err := storage.Load(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		if text, err = generate(); err == nil {
			err = storage.Store(ctx, name, text)
		}
	}
	if err != nil {
		return nil, err
	}
	return ssh.ParsePrivateKey(text)
}

// parseSFTP reads the global option `sftp DIRECTORY { listen ADDRESS; users FILE; expose WHAT }`.
func parseSFTP(d *caddyfile.Dispenser, earlier any) (any, error) {
	d.Next()
	c := sftpConfig{Listen: ":2022"}
	if earlier != nil || !d.AllArgs(&c.Root) {
		return nil, d.Err("write once: sftp /srv/colony/files")
	}
	for d.NextBlock(0) {
		switch name := d.Val(); {
		case name == "users" && d.AllArgs(&c.Users):
		case name == "expose" && d.CountRemainingArgs() > 0:
			if err := c.Expose.Add(d.RemainingArgs()...); err != nil {
				return nil, d.WrapErr(err)
			}
		case name == "listen" && d.AllArgs(&c.Listen):
		default:
			return nil, d.Errf("cannot use %q: sftp takes `listen ADDRESS`, `users FILE` and `expose snapshots symlinks`", name)
		}
	}
	return httpcaddyfile.App{Name: SFTPApp, Value: caddyconfig.JSON(c, nil)}, nil
}

var _ caddy.App = (*sftpModule)(nil)
