package csi

import (
	"strconv"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
)

// access is how a volume is to be mounted.
type access struct {
	attrs  uint64 // for mount_setattr(2)
	shared bool   // several machines write
	alone  bool   // one pod writes
	group  int    // that is to have the volume; -1: none
}

func (a access) readOnly() bool { return a.attrs&unix.MOUNT_ATTR_RDONLY != 0 }

var mountOptions = map[string]uint64{
	"ro": unix.MOUNT_ATTR_RDONLY, "noexec": unix.MOUNT_ATTR_NOEXEC, "nosuid": unix.MOUNT_ATTR_NOSUID, "nodev": unix.MOUNT_ATTR_NODEV,
	"rw": 0, "noatime": 0, // as every mount of a colony
}

func accessOf(c *spec.VolumeCapability) (a access, err error) {
	a.group = -1
	switch c.GetAccessMode().GetMode() {
	case spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER, spec.VolumeCapability_AccessMode_SINGLE_NODE_MULTI_WRITER,
		spec.VolumeCapability_AccessMode_MULTI_NODE_SINGLE_WRITER:
	case spec.VolumeCapability_AccessMode_SINGLE_NODE_SINGLE_WRITER:
		a.alone = true
	case spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER:
		a.shared = true
	case spec.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY, spec.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY:
		a.attrs = unix.MOUNT_ATTR_RDONLY
	default:
		return a, invalid("the volume capability has no known access mode")
	}
	if c.GetMount() == nil {
		return a, invalid("a volume is a directory, and cannot be used as a block device")
	}
	for _, option := range c.GetMount().GetMountFlags() {
		attr, known := mountOptions[option]
		if !known {
			return a, invalid("unknown mount option %.100q: use ro, noexec, nosuid, nodev or noatime", option)
		}
		a.attrs |= attr
	}
	if text := c.GetMount().GetVolumeMountGroup(); text != "" {
		group, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return a, invalid("the mount group %.100q is no number", text)
		}
		a.group = int(group)
	}
	return a, nil
}

// sharedBy reports whether any of the capabilities lets several machines write.
func sharedBy(all []*spec.VolumeCapability) (shared bool, err error) {
	for _, c := range all {
		a, err := accessOf(c)
		if err != nil {
			return false, err
		}
		shared = shared || a.shared
	}
	return shared, nil
}
