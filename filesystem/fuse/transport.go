package fuse

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	gofuse "github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fuse/uring"
)

// Transport is how requests arrive from the kernel.
type Transport string

// Transports.
const (
	// TransportAuto is TransportDev.
	TransportAuto Transport = "auto"
	// TransportURing uses /dev/fuse for a mount with a holder, so that it survives a crash of the
	// daemon. Otherwise it is TransportURingDirect.
	TransportURing Transport = "uring"
	// TransportURingDirect is FUSE over io_uring. It needs Linux 6.14 and root, and turns on the
	// kernel's parameter for it if necessary. It survives a restart of the daemon, but not a crash.
	TransportURingDirect Transport = "uring-direct"
	// TransportDev is /dev/fuse.
	TransportDev Transport = "dev"
)

// URing reports whether t requires io_uring for a mount without a holder.
func (t Transport) URing() bool { return t == TransportURing || t == TransportURingDirect }

// Text returns the transport's name for messages.
func (t Transport) Text() string {
	switch t {
	case TransportURing:
		return "io_uring"
	case TransportURingDirect:
		return "direct io_uring"
	case TransportDev:
		return "/dev/fuse"
	}
	return "io_uring or /dev/fuse"
}

// ParseTransport parses the name of a transport. The empty name means auto. An unknown one returns
// Invalid.
func ParseTransport(name string) (Transport, error) {
	switch t := Transport(name); t {
	case "":
		return TransportAuto, nil
	case TransportAuto, TransportURing, TransportURingDirect, TransportDev:
		return t, nil
	}
	return "", honeyant.E("fuse.ParseTransport", honeyant.Invalid, name, errors.New("want auto, uring, uring-direct or dev"))
}

// Allow is what programs may do on a mount besides reading and writing files. Only root can allow
// it.
type Allow struct {
	SetUID  bool `json:"suid,omitempty"` // setuid, setgid and file capabilities apply
	Devices bool `json:"dev,omitempty"`  // device files can be opened
}

func (a Allow) mountFlags() (flags uintptr) {
	if !a.SetUID {
		flags |= unix.MS_NOSUID
	}
	if !a.Devices {
		flags |= unix.MS_NODEV
	}
	return flags
}

// ConnectOptions configure a connection.
type ConnectOptions struct {
	Transport Transport // default auto
	Allow     Allow
	// Notices has no effect.
	Notices bool
	// Offered receives the kernel's capabilities before the first request, over io_uring. go-fuse's
	// server calls Init instead.
	Offered func(capabilities uint64)
	// Gone is called when the connection has ended while requests may still be in progress. Connect
	// uses it only over io_uring, where nothing else would cancel them.
	Gone func()
	// Outlive, if set, lets the connection continue under the next daemon.
	Outlive *Outlive
	Log     *slog.Logger

	cover *Held
}

// Connection is a mounted file system. The caller must call Serve.
type Connection struct {
	Transport Transport // the transport in use; never auto
	device    int       // for the notifications of a Mount; valid while Serve runs
	serve     func()
	leave     func(context.Context) error // see Mount.Leave; nil if no holder has the connection
}

// Serve answers requests until the connection has ended and all have been answered, then calls
// OnUnmount.
func (c *Connection) Serve() { c.serve() }

// Connect mounts fs at path over the requested transport. with.MaxInflightRequestBytes limits the
// memory for requests in progress. It returns the kernel's errors unwrapped. Over /dev/fuse it uses
// go-fuse's request loop, which serves any file system. NewMount has its own.
func Connect(fs gofuse.RawFileSystem, path string, with *gofuse.MountOptions, o ConnectOptions) (*Connection, error) {
	if !o.Transport.URing() {
		return connectDevice(fs, path, *with, o)
	}
	layout, err := rings(with, o.Log)
	if err != nil {
		return nil, err
	}
	return connectRings(fs, path, *with, layout, o)
}

func connectDevice(fs gofuse.RawFileSystem, path string, with gofuse.MountOptions, o ConnectOptions) (*Connection, error) {
	from := path
	if with.DirectMountStrict {
		fd, err := mountDevice(path, &with, o.Allow)
		if err != nil {
			return nil, err
		}
		from = fmt.Sprintf("/dev/fd/%d", fd)
		with.DirectMountStrict = false // it is mounted
	}
	server, err := gofuse.NewServer(fs, from, &with)
	if err != nil {
		if from != path {
			err = errors.Join(err, unix.Unmount(path, unix.MNT_DETACH))
		}
		return nil, err
	}
	return &Connection{Transport: TransportDev, serve: server.Serve}, nil
}

func connectRings(fs gofuse.RawFileSystem, path string, with gofuse.MountOptions, layout uring.Layout, o ConnectOptions) (*Connection, error) {
	with.MaxWrite = layout.Payload
	fd, err := mountDevice(path, &with, o.Allow)
	if err != nil {
		return nil, err
	}
	server, err := uring.New(uring.Options{FD: fd, FS: fs, Protocol: &with, Layout: layout, Offered: o.Offered, Gone: o.Gone, Log: o.Log})
	if err != nil {
		return nil, errors.Join(err, unix.Unmount(path, unix.MNT_DETACH))
	}
	o.Log.Info("fuse: requests come over io_uring", "path", path, "entries_per_cpu", layout.Depth, "request_kib", layout.Payload>>10)
	return &Connection{Transport: TransportURing, device: fd, serve: server.Serve}, nil
}

// rings returns the memory layout for FUSE over io_uring, or the reason why that cannot be used. It
// turns on the kernel's parameter if necessary.
func rings(with *gofuse.MountOptions, log *slog.Logger) (uring.Layout, error) {
	state := uring.Look()
	switch {
	case os.Geteuid() != 0:
		return uring.Layout{}, errors.New("FUSE over io_uring needs root")
	case !state.Kernel:
		return uring.Layout{}, errors.New("this kernel has no FUSE over io_uring (Linux 6.14, CONFIG_FUSE_IO_URING)")
	case state.Rings != nil:
		return uring.Layout{}, state.Rings
	}
	layout, err := uring.Fit(with.MaxInflightRequestBytes)
	if err != nil {
		return uring.Layout{}, err
	}
	if !state.Switch {
		if err := uring.SwitchOn(); err != nil {
			return uring.Layout{}, err
		}
		log.Info("fuse: turned on FUSE over io_uring for this machine, until it restarts", "file", uring.Parameter)
	}
	return layout, nil
}
