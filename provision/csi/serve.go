package csi

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/honeyant/honeyant"
)

// callDeadline ends a call whose client has set no earlier one.
const callDeadline = 2 * time.Minute

// Serve answers on a Unix socket until ctx ends. A kubelet that finds the socket in its directory
// plugins_registry registers the driver.
func (d *Driver) Serve(ctx context.Context, socket string, log *slog.Logger) error {
	l, err := listen(socket)
	if err != nil {
		return err
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		ctx, cancel := context.WithTimeout(ctx, callDeadline)
		defer cancel()
		reply, err := handle(ctx, req)
		if err != nil {
			log.Warn("a call has failed", "call", path.Base(info.FullMethod), "error", err)
		}
		return reply, coded(ctx, err)
	}))
	spec.RegisterIdentityServer(server, d)
	spec.RegisterControllerServer(server, d)
	spec.RegisterNodeServer(server, d)
	server.RegisterService(registration(log), nil)
	defer context.AfterFunc(ctx, server.Stop)() // callers repeat what was interrupted
	if err := server.Serve(l); ctx.Err() == nil {
		return err
	}
	return nil
}

// listen replaces the socket of a driver that was killed.
func listen(socket string) (net.Listener, error) {
	if info, err := os.Lstat(socket); err == nil && info.Mode().Type() == fs.ModeSocket {
		if c, err := net.Dial("unix", socket); err == nil {
			c.Close()
			return nil, &honeyant.Error{Kind: honeyant.Conflict, Err: fmt.Errorf("another program answers at %s; stop it first", socket)}
		}
		_ = os.Remove(socket) // Listen tells if that fails
	}
	l, err := net.Listen("unix", socket)
	if err == nil {
		if err = os.Chmod(socket, 0o600); err != nil {
			l.Close()
		}
	}
	return l, err
}

// registration is the kubelet's service pluginregistration.Registration. Its two messages are coded
// here, as the unknown fields of an empty one, because their module needs much of Kubernetes.
func registration(log *slog.Logger) *grpc.ServiceDesc {
	method := func(name string, answer func(request []byte) []byte) grpc.MethodDesc {
		return grpc.MethodDesc{MethodName: name, Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			var in, out emptypb.Empty
			if err := decode(&in); err != nil {
				return nil, err
			}
			out.ProtoReflect().SetUnknown(answer(in.ProtoReflect().GetUnknown()))
			return &out, nil
		}}
	}
	const infoType, infoName, infoVersions, statusError = 1, 2, 4, 2
	return &grpc.ServiceDesc{ServiceName: "pluginregistration.Registration", Methods: []grpc.MethodDesc{
		method("GetInfo", func([]byte) (info []byte) { // without an endpoint, the kubelet uses this socket
			for field, text := range map[protowire.Number]string{infoType: "CSIPlugin", infoName: Name, infoVersions: "1.0.0"} {
				info = protowire.AppendString(protowire.AppendTag(info, field, protowire.BytesType), text)
			}
			return info
		}),
		method("NotifyRegistrationStatus", func(status []byte) []byte {
			// A success has only the field before this one, and a failure only this one.
			if field, _, n := protowire.ConsumeTag(status); field == statusError {
				why, _ := protowire.ConsumeString(status[n:])
				log.Error("the kubelet has refused the driver, and will try again", "error", why)
			} else {
				log.Info("the kubelet has registered the driver")
			}
			return nil
		}),
	}}
}
