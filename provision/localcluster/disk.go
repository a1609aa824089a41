package localcluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const blockBytes = 4096

// makeDisk gives the machine an empty ext4, and moves its directory there.
func (m *Machine) makeDisk() error {
	o := m.Colony.options
	m.Disk, m.Image = m.Dir+"-disk", m.Dir+".img"
	m.Dir = filepath.Join(m.Disk, "honeyant")
	err := errors.Join(os.Mkdir(m.Disk, 0o755), os.WriteFile(m.Image, nil, 0o600), os.Truncate(m.Image, int64(o.DiskMiB)<<20))
	if err != nil {
		return err
	}
	if err := Run("mkfs.ext4", "-q", "-F", "-m", "0", "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1", m.Image); err != nil {
		return err
	}
	if o.Attach != nil {
		return o.Attach(m)
	}
	return m.AttachDisk(m.Image)
}

// AttachDisk mounts a file in the colony's directory as the machine's disk.
func (m *Machine) AttachDisk(image string) error {
	out, err := exec.Command("losetup", "-f", "--show", "--direct-io=on", image).Output()
	if err != nil {
		return fmt.Errorf("losetup %s: %w", image, err)
	}
	device := strings.TrimSpace(string(out))
	// Detaching a device in use takes effect when it is unmounted.
	return errors.Join(Run("mount", "-o", "noatime,noinit_itable", device, m.Disk), Run("losetup", "-d", device))
}

// needDisk keeps disk faults away from the host's own file systems.
func (m *Machine) needDisk() {
	var disk, host unix.Stat_t
	if errors.Join(unix.Stat(m.Disk, &disk), unix.Stat(m.Colony.Dir, &host)) != nil || disk.Dev == host.Dev {
		m.Colony.T.Fatalf("%s has no disk of its own: a disk fault needs Options.DiskMiB", m.Name)
	}
}

// HangDisk blocks all writes to the machine's disk, or lets them go on.
func (m *Machine) HangDisk(hung bool) {
	if hung == m.hung {
		return
	}
	m.needDisk()
	flag := "--unfreeze"
	if hung {
		flag = "--freeze"
	}
	m.Colony.Must(Run("fsfreeze", flag, m.Disk))
	m.hung = hung
}

// FillDisk takes all space that is free now, as another program would, or gives all of it back.
func (m *Machine) FillDisk(full bool) {
	m.needDisk()
	path := filepath.Join(m.Disk, "filler")
	if !full {
		m.Colony.Must(os.RemoveAll(path))
		return
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	m.Colony.Must(err)
	defer f.Close()
	for step := int64(1 << 30); step >= blockBytes; {
		info, err := f.Stat()
		m.Colony.Must(err)
		if err := unix.Fallocate(int(f.Fd()), 0, info.Size(), step); errors.Is(err, unix.ENOSPC) {
			step /= 2
		} else if !errors.Is(err, unix.EINTR) {
			m.Colony.Must(err)
		}
	}
}

// StopDisk lets nothing more reach the disk of a paused machine, not even by umount. A busy host
// writes back within seconds. LoseUnsynced must follow.
func (m *Machine) StopDisk() error {
	const shutdown = 0x8004587d // EXT4_IOC_SHUTDOWN
	m.needDisk()
	disk, err := os.Open(m.Disk)
	if err != nil {
		return err
	}
	err = unix.IoctlSetPointerInt(int(disk.Fd()), shutdown, unix.FS_SHUTDOWN_FLAGS_NOLOGFLUSH)
	return errors.Join(err, disk.Close())
}

// LoseUnsynced drops what a dead machine had not synced to its disk, as a power cut does.
func (m *Machine) LoseUnsynced() {
	m.Colony.Must(m.StopDisk())
	// The kernel closes the files of killed processes in its own time.
	m.Colony.Until(deathLimit, "the disk of "+m.Name+" to be unused", func() bool { return Run("umount", m.Disk) == nil })
	// A command such as ip -n has a copy of all mounts while it runs, and writes when it lets go.
	for began := time.Now(); time.Since(began) < endLimit; time.Sleep(50 * time.Millisecond) {
		if out, _ := exec.Command("losetup", "--associated", m.Image).Output(); len(out) == 0 {
			break
		}
	}
	m.Colony.Must(m.AttachDisk(m.Image))
}

// Erase removes parts of a dead machine's directory, such as "store".
func (m *Machine) Erase(parts ...string) {
	for _, part := range parts {
		m.Colony.Must(os.RemoveAll(filepath.Join(m.Dir, part)))
	}
	m.Colony.Must(Run("sync", "--file-system", m.Dir))
}

// SaveDisk copies the machine's directory at one moment, like a provider's snapshot. Call restore
// once, while the machine is dead.
func (m *Machine) SaveDisk() (restore func()) {
	saved := filepath.Join(m.Colony.Dir, m.Name+"-saved")
	m.Pause(true)
	err := Run("cp", "-a", m.Dir, saved)
	m.Pause(false)
	m.Colony.Must(err)
	return func() {
		m.Colony.Must(os.RemoveAll(m.Dir))
		m.Colony.Must(Run("mv", saved, m.Dir))
		m.Colony.Must(Run("sync", "--file-system", m.Dir))
	}
}

// FlipBit changes one random bit in the files that match a pattern below the machine's directory.
// It skips blocks of zeros. It returns the place, or "" if there is nothing to damage.
func (m *Machine) FlipBit(pattern string, chance *rand.Rand) string {
	paths, err := filepath.Glob(filepath.Join(m.Dir, pattern))
	m.Colony.Must(err)
	var path string
	var offset, blocks int
	for _, p := range paths {
		data, _ := os.ReadFile(p) // the daemon may have removed it
		for at := 0; at < len(data); at += blockBytes {
			block := bytes.TrimRight(data[at:min(at+blockBytes, len(data))], "\x00")
			if len(block) == 0 {
				continue
			}
			if blocks++; chance.IntN(blocks) == 0 {
				path, offset = p, at+chance.IntN(len(block))
			}
		}
	}
	return m.FlipBitAt(path, offset, chance)
}

// FlipBitAt changes one bit of a byte. It returns the place, or "" if the file is gone.
func (m *Machine) FlipBitAt(path string, offset int, chance *rand.Rand) string {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	m.Colony.Must(err)
	one := make([]byte, 1)
	if _, err = f.ReadAt(one, int64(offset)); err == nil || err == io.EOF { // the daemon may have shortened it
		one[0] ^= 1 << chance.IntN(8)
		_, err = f.WriteAt(one, int64(offset))
	}
	m.Colony.Must(errors.Join(err, f.Sync(), f.Close()))
	return fmt.Sprintf("byte %d of %s", offset, strings.TrimPrefix(path, m.Dir+"/"))
}
