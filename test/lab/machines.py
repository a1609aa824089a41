"""Four simulated machines: a network namespace and an ext4 image each, joined by a bridge."""
import contextlib
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

NODES = ['n1', 'n2', 'n3', 'n4']
STORAGE = NODES[:3]
IP = {node: f'10.72.68.{node[1]}' for node in NODES}
BIN = Path(__file__).resolve().parents[2] / 'bin'


class Failed(Exception):
    """A program failed."""


class Stuck(Failed):
    """A program ran out of time."""


def sh(command, timeout=120):
    """Runs a shell line or an argument list, and returns its output."""
    shell = isinstance(command, str)
    child = subprocess.Popen(command if shell else list(map(str, command)), shell=shell, text=True,
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        out, errors = child.communicate(timeout=timeout)
    except subprocess.TimeoutExpired:
        child.kill()  # not awaited: on a stuck mount it ends only with that mount's daemon
        raise Stuck(f'no answer within {timeout:g} s') from None
    if child.returncode:
        raise Failed((errors or out).strip()[-300:] or f'{command}: exit code {child.returncode}')
    return out


def until(what, condition, timeout=90):
    """Retries until condition returns something true."""
    deadline, cause = time.monotonic() + timeout, ''
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except Failed as error:
            cause = error
        time.sleep(0.1)
    raise Failed(f'waited {timeout} s for {what}: {cause}')


def isolate():
    """Restarts this script with private mounts and no way out to the network."""
    if os.environ.get('LAB_ISOLATED') != str(os.getpid()):
        os.environ['LAB_ISOLATED'] = str(os.getpid())
        os.execvp('unshare', ['unshare', '--mount', '--net', sys.executable, '-B', *sys.argv])
    sh('mount -t tmpfs lab /run')
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))


def drop_caches():
    Path('/proc/sys/vm/drop_caches').write_text('3')


class Machines(contextlib.ExitStack):
    """A context manager that creates the machines and removes them again. Call isolate first."""

    def __enter__(self):
        try:
            self.home = self.enter_context(tempfile.TemporaryDirectory(prefix='honeyant-lab-'))
            sh('ip link add switch up type bridge')
            self.callback(sh, 'ip link del switch')
            for node in NODES:
                self._create(node)
        except BaseException:
            self.close()
            raise
        return self

    def _create(self, node):
        image = f'{self.home}/{node}.img'
        sh(f'truncate -s 8G {image} && mkfs.ext4 -q -E lazy_journal_init {image}')
        # Direct I/O keeps the host's cache out of the disk. The device goes with its last user.
        device = sh(f'losetup --find --show --direct-io=on {image}').strip()
        sh(f'mkdir -p {self.disk(node)} {self.mount_point(node)}; trap "losetup -d {device}" EXIT;'
           f'mount -o noinit_itable {device} {self.disk(node)}')
        self.callback(sh, f'umount -l {self.disk(node)}')
        sh(f'ip netns add {node} && ip link add {node} up master switch type veth peer eth0 netns {node} &&'
           f'ip -n {node} addr add {IP[node]}/24 dev eth0 &&'
           f'ip -n {node} link set eth0 up && ip -n {node} link set lo up')
        self.callback(sh, f'ip link del {node}; ip netns del {node}')
        self.callback(self.kill, node)

    def disk(self, node):
        return f'/run/{os.path.basename(self.home)}/{node}/disk'

    def mount_point(self, node):
        return f'/run/{os.path.basename(self.home)}/{node}/mount'

    def run(self, node, *args):
        return sh(['nsenter', f'--net=/run/netns/{node}', *args])

    def daemon(self, node, *args):
        with open(f'{self.home}/{node}.log', 'a') as log:
            return subprocess.Popen(['nsenter', f'--net=/run/netns/{node}', *map(str, args)], cwd=self.disk(node),
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def await_port(self, node, port):
        until(f'port {port} on {node}', lambda: self.run(node, 'ss', '-Hltn', f'sport = {port}'))

    def pids(self, node):
        return [int(pid) for pid in sh(['ip', 'netns', 'pids', node]).split()]

    def usage(self, node):
        """Returns the processor seconds and resident bytes of a machine's processes."""
        ticks = pages = 0
        for pid in self.pids(node):
            with contextlib.suppress(OSError):
                fields = Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()
                ticks, pages = ticks + int(fields[11]) + int(fields[12]), pages + int(fields[21])
        return ticks / os.sysconf('SC_CLK_TCK'), pages * os.sysconf('SC_PAGESIZE')

    def kill(self, node):
        def gone():
            pids = self.pids(node)
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not pids
        until(f'the processes of {node} to end', gone)

    def cut(self, node):
        """Drops a machine's packets without telling anyone."""
        sh(f'ip link set {node} nomaster')
