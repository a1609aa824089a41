package localcluster

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	lineDevice = "delay"
	lineFrames = 4096      // under way at once
	frameBytes = 128 << 10 // more than a frame with offloaded TCP segments

	// The sender's address follows the virtio header and the receiver's.
	sourceFrom, sourceTo = 16, 22
)

// Delay sets the round trip between any two machines, from now on. It needs /dev/net/tun, but not
// netem, which many kernels lack.
func (c *Colony) Delay(roundTrip time.Duration) {
	c.Machines[0].needNamespace()
	if c.line == nil {
		c.Must(c.makeLine())
	}
	c.oneWay.Store(int64(roundTrip / 2))
}

// makeLine leads all frames through a tap device. The machines' ports are isolated and the bridge
// learns no address, so it floods their frames to the tap alone, and the tap's to all of them.
func (c *Colony) makeLine() error {
	if err := inNamespace(c.Bridge(), func() (err error) { c.line, err = openTap(); return }); err != nil {
		return fmt.Errorf("making the delay line: %w", err)
	}
	go c.carry()
	link := "-n " + c.Bridge() + " link set "
	// An address that the bridge learns on the tap cuts its machine off for five minutes. So the
	// tap stays down until it cannot learn.
	err := errors.Join(ip(fmt.Sprint(link, lineDevice, " master br0 txqueuelen ", lineFrames)),
		ip(link+lineDevice+" type bridge_slave learning off"), ip(link+lineDevice+" up"))
	for _, m := range c.Machines {
		err = errors.Join(err, ip(link+m.Name+" type bridge_slave isolated on learning off"))
	}
	return errors.Join(err, ip(link+"br0 type bridge fdb_flush"))
}

// openTap makes a device that leaves checksums and TCP segments undone, which keeps the line cheap.
func openTap() (*os.File, error) {
	request, err := unix.NewIfreq(lineDevice)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	err = errors.Join(unix.IoctlIfreq(fd, unix.TUNSETIFF, request), unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4))
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), lineDevice), nil
}

// frame is under way on the line.
type frame struct {
	data []byte
	due  time.Time
}

// carry writes each frame back when it is due, until the tap is closed. Each machine has a lane,
// so that its queue holds up nobody else.
func (c *Colony) carry() {
	senders := map[string]*Machine{}
	lanes := map[*Machine]chan frame{nil: make(chan frame, lineFrames)} // nil: any other sender
	for _, m := range c.Machines {
		senders[m.hardware()] = m
		lanes[m] = make(chan frame, lineFrames)
	}
	for _, lane := range lanes {
		go deliver(c.line, lane)
		defer close(lane)
	}
	for buffer := make([]byte, frameBytes); ; {
		n, err := c.line.Read(buffer)
		if err != nil {
			return
		}
		sender := senders[net.HardwareAddr(buffer[sourceFrom:sourceTo]).String()]
		leaves, fits := time.Now(), true
		if sender != nil {
			leaves, fits = sender.uplink.admit(leaves, n)
		}
		if fits {
			lanes[sender] <- frame{bytes.Clone(buffer[:n]), leaves.Add(time.Duration(c.oneWay.Load()))}
		}
	}
}

func deliver(tap *os.File, lane <-chan frame) {
	for f := range lane {
		for left := time.Until(f.due); left > 0; left = time.Until(f.due) {
			_ = unix.Nanosleep(new(unix.NsecToTimespec(int64(left))), nil) // time.Sleep may be 1 ms late
		}
		_, _ = tap.Write(f.data) // a network may lose a frame
	}
}
