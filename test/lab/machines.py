"""Simulated machines: a network namespace and an ext4 image each, joined by a bridge."""
import contextlib
import functools
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

NODES = ['n1', 'n2', 'n3', 'n4']
STORAGE = NODES[:3]
SUBNET = '10.72.68'
IP = {node: f'{SUBNET}.{node[1]}' for node in NODES}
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


@functools.cache
def driver() -> Path:
    """Builds the program through which scripts use provision/localcluster."""
    sh(['go', 'build', '-C', BIN.parent, '-o', BIN / 'on-colony', './test/on-colony'], timeout=900)
    return BIN / 'on-colony'


class Colony(contextlib.ExitStack):
    """A context manager for the machines of a testcolony. The options are those of its Go type."""

    def __init__(self, **options: object) -> None:
        super().__init__()
        self.options = {'Program': str(BIN / 'honeyant'), 'NoMounts': True, 'Sessions': True} | options

    def __enter__(self) -> 'Colony':
        self.driver = self.enter_context(subprocess.Popen([driver(), '-drive'], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        layout = self._ask(self.options)
        self.home, self.bridge = layout['Dir'], layout['Bridge']
        self.places = {place['Name']: place for place in layout['Machines']}
        return self

    def _ask(self, request: dict) -> dict:
        print(json.dumps(request), file=self.driver.stdin, flush=True)
        answer = json.loads(self.driver.stdout.readline() or '{"Error": "the colony has ended"}')
        if answer.get('Error'):
            raise Failed(answer['Error'])
        return answer

    def order(self, verb: str, node: str) -> int:
        """Takes a step of test/on-colony/drive.go, and returns the daemon's process ID."""
        return self._ask({'Verb': verb, 'Machine': node})['Pid']

    def join(self, node: str, settings: str = '') -> int:
        """Starts Honeyant on a machine, with lines for its honeyant.toml. The first founds the colony."""
        home = Path(self.places[node]['Dir'])
        home.mkdir(mode=0o700)
        (home / 'honeyant.toml').write_text(settings)
        return self.order('join', node)


class Machines(Colony):
    """The machines. Call isolate first: their namespaces get short names, the bridge's is switch."""

    def __init__(self, capacity: str = '7GiB', memory: str = '384MiB', **options: object) -> None:
        usual = {'Machines': len(STORAGE), 'Clients': 1, 'Namespaces': True, 'Subnet': SUBNET, 'DiskMiB': 8192}
        super().__init__(Memory=memory, Capacity=capacity, **usual | options)

    def __enter__(self) -> 'Machines':
        super().__enter__()
        for short, name in [('switch', self.bridge), *((node, self.places[node]['Namespace']) for node in self.places)]:
            os.symlink(name, f'/run/netns/{short}')
            self.callback(os.unlink, f'/run/netns/{short}')
        return self

    def disk(self, node):
        return self.places[node]['Disk']

    def mount_point(self, node):
        return self.places[node]['Mount']

    def run(self, node, *args):
        return sh(['nsenter', f'--net=/run/netns/{node}', *args])

    def daemon(self, node, *args):
        with open(f'{self.home}/{node}.log', 'a') as log:
            return subprocess.Popen(['nsenter', f'--net=/run/netns/{node}', *map(str, args)], cwd=self.disk(node),
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def await_port(self, node, port):
        until(f'port {port} on {node}', lambda: self.run(node, 'ss', '-Hltn', f'sport = {port}'))

    @contextlib.contextmanager
    def serving(self, node, port, *args):
        """Runs a server for the length of a with statement."""
        with self.daemon(node, *args) as server:
            try:
                self.await_port(node, port)
                yield
            finally:
                server.terminate()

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

    def rest(self, most: float = 10) -> None:
        """Waits until all processes together have used under 5 % of a processor for 1.5 s."""
        used: list[float] = []
        for _ in range(int(2 * most)):
            used.append(sum(self.usage(node)[0] for node in self.places))
            if len(used) > 3 and used[-1] - used[-4] < 0.075:
                return
            time.sleep(0.5)

    def kill(self, node):
        self.order('kill', node)

    def cut(self, node):
        """Drops a machine's packets without telling anyone."""
        self.order('cut', node)

    def delay(self, ms: float) -> None:
        """Sets the round trip between any two machines."""
        self._ask({'Verb': 'delay', 'RoundTrip': int(ms * 1e6)})
