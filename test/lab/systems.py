"""How to start and mount each file system. n1 to n3 store two copies; the others only mount."""
import json
import re
import shutil
from pathlib import Path

import commits
from machines import BIN, IP, STORAGE, Machines, sh, until


class System:
    name = ''
    programs = []     # that must be installed; the first reports the version
    version_flag = '--version'
    install = ''      # how to get them
    shared = True     # it runs on several machines
    memory = '384MiB'  # Honeyant's cap on each machine
    sharing = True    # it can run the rows of test/sharing and distance.py
    fewer = 20        # distance.py divides its trees by this, or a row would take many minutes

    def __init__(self, machines):
        self.m = machines
        self.clients = {}

    @classmethod
    def machines(cls, **options):
        return Machines(memory=cls.memory, Program=str(cls.programs[0]), **options)

    def version(self):
        return re.search(r'\d+\.\d[\w.+]*', sh(f'{self.programs[0]} {self.version_flag} 2>&1; true'))[0]

    def start(self):
        """Starts the servers."""

    def client(self, node, path):
        """Returns the command that mounts at path and stays in the foreground."""
        raise NotImplementedError

    def mount(self, node):
        path = self.m.mount_point(node)
        self.clients[node] = self.m.daemon(node, *self.client(node, path))
        until(f'the mount on {node}', lambda: f' {path} ' in Path('/proc/self/mounts').read_text())

    def restart_client(self, node):
        """Makes a client forget all that it has cached."""
        sh(['umount', self.m.mount_point(node)])
        until('the client to exit', lambda: self.clients[node].poll() is not None)
        self.mount(node)

    def metadata_node(self):
        return 'n1'


class Honeyant(System):
    name, programs, install = 'Honeyant', [BIN / 'honeyant'], 'make bin/honeyant'
    fewer = 1

    def version(self):
        return sh([self.programs[0], '--version']).split()[1]

    def command(self, node, *args):
        return [self.programs[0], '--dir', self.m.places[node]['Dir'], *args]

    def cli(self, node, *args):
        return self.m.run(node, *self.command(node, *args))

    def nodes(self):
        answer = json.loads(self.cli('n1', 'status', '--json'))
        return answer['nodes']

    def start(self):
        for node in self.m.places:
            self.m.join(node)
        until('three voters', lambda: sum(n['voter'] for n in self.nodes()) == 3)

    def mount(self, node):
        self.cli(node, 'mount', self.m.mount_point(node))

    def restart_client(self, node):
        self.cli(node, 'umount', self.m.mount_point(node))
        self.cli(node, 'cache', 'clear')
        self.m.order('restart', node)
        self.mount(node)

    def metadata_node(self):
        return next(n['name'] for n in self.nodes() if n['leader'])


class HoneyantSmall(Honeyant):
    """The default cap on a machine of 512 MB."""
    name, memory = 'Honeyant-96MiB', '96MiB'


class HoneyantOther(Honeyant):
    """Another build, to see what a change has done."""
    name, programs, install = 'Honeyant-other', [BIN / 'honeyant-other'], 'copy the build to compare with there'


class MooseFS(System):
    name, programs, version_flag = 'MooseFS', ['mfsmaster', 'mfschunkserver', 'mfsmount'], '-v'
    install = 'apt-get install moosefs-master moosefs-chunkserver moosefs-client'
    settings = {}

    def server(self, node, program, port, files, **settings):
        home = Path(self.m.disk(node), program)
        home.mkdir()
        settings |= self.settings | {'WORKING_USER': 'root', 'DATA_PATH': home}
        for key, text in files.items():
            (home / key).write_text(text)
            if key.isupper():  # a setting that names this file
                settings[key] = home / key
        (home / 'config').write_text(''.join(f'{key} = {value}\n' for key, value in settings.items()))
        self.m.daemon(node, program, '-f', '-c', home / 'config')
        self.m.await_port(node, port)

    def start(self):  # two copies are the default
        self.server('n1', 'mfsmaster', 9420, {'metadata.mfs': 'MFSM NEW', 'EXPORTS_FILENAME': '* / rw,maproot=0\n'})
        for node in STORAGE:
            chunks = Path(self.m.disk(node), 'chunks')
            chunks.mkdir()
            self.server(node, 'mfschunkserver', 9422, {'HDD_CONF_FILENAME': f'{chunks}\n'}, MASTER_HOST=IP['n1'])

    def client(self, node, path):
        return ['mfsmount', path, '-f', '-H', IP['n1']]

    def mount(self, node):
        super().mount(node)
        until('all three disks', lambda: shutil.disk_usage(self.m.mount_point(node)).total > 16 << 30)


class MooseFSSync(MooseFS):
    """MooseFS with fsync reaching the disks, as it does in Honeyant."""
    name, settings = 'MooseFS-sync', {'CHANGELOG_SAVE_MODE': 2, 'HDD_FSYNC_BEFORE_CLOSE': 1}


class GlusterFS(System):
    name, programs, install = 'GlusterFS', ['glusterd', 'glusterfs'], 'apt-get install glusterfs-server'

    def start(self):
        # glusterd has fixed paths for its state and sockets, so each gets its own view of them.
        private = 'for d in /var/lib/glusterd /var/log/glusterfs /run/gluster; do mount -m -t tmpfs lab $d; done; exec "$@"'
        for node in STORAGE:
            self.m.daemon(node, 'unshare', '--mount', 'sh', '-ec', private, 'sh', 'glusterd', '--no-daemon',
                          f'--xlator-option=management.glusterd-sockfile=/run/glusterd-{node}.socket')
        for node in STORAGE:
            self.m.await_port(node, 24007)

        def gluster(line):
            return self.m.run('n1', 'gluster', '--mode=script', '--log-file=/dev/null',
                              '--glusterd-sock=/run/glusterd-n1.socket', *line.split())
        for node in STORAGE[1:]:
            until(f'the peer {node}', lambda: gluster(f'peer probe {IP[node]}'))
        # Three replica sets, rotated so that each machine is the arbiter of one.
        bricks = ' '.join(f'{IP[node]}:{self.m.disk(node)}/set{i}' for i in range(3) for node in STORAGE[i:] + STORAGE[:i])
        until('the volume', lambda: gluster(f'volume create lab replica 3 arbiter 1 {bricks} force'))
        gluster('volume start lab')
        until('nine bricks', lambda: len(re.findall(r'Online +: Y', gluster('volume status lab detail'))) == 9)

    def client(self, node, path):
        return ['glusterfs', '--no-daemon', '--log-file=-', '--volfile-id=lab', *(f'--volfile-server={IP[n]}' for n in STORAGE), path]


class SeaweedFS(System):
    name, programs, version_flag = 'SeaweedFS', ['weed'], 'version'
    install = 'put weed on the PATH, for example from the conda-forge package seaweedfs'
    sharing = False  # the rows need a new directory to be visible on the other mount at once

    def start(self):
        def server(node, role, *flags):
            self.m.daemon(node, 'weed', '-logtostderr', role, f'-ip={IP[node]}', *flags)
        master = f'-master={IP["n1"]}:9333'
        server('n1', 'master', '-mdir=master', '-peers=none', '-telemetry=false', '-defaultReplication=001', '-volumeSizeLimitMB=512')
        self.m.await_port('n1', 19333)
        for node in STORAGE:
            server(node, 'volume', master, '-dir=.', '-max=14')
        server('n1', 'filer', master, '-defaultStoreDir=.', '-localSocket=/run/filer.socket')
        for node, port in [(n, 8080) for n in STORAGE] + [('n1', 18888)]:
            self.m.await_port(node, port)

    def client(self, node, path):
        cache = self.m.disk(node) + '/cache'
        shutil.rmtree(cache, ignore_errors=True)
        return ['weed', '-logtostderr', 'mount', f'-filer={IP["n1"]}:8888', f'-dir={path}', f'-cacheDir={cache}',
                f'-localSocket=/run/mount-{node}.socket']


class Local(System):
    """The client's own disk."""
    name, programs, version_flag, shared = 'ext4', ['uname'], '-r', False

    def mount(self, node):
        sh(['mount', '--bind', self.m.disk(node), self.m.mount_point(node)])

    def restart_client(self, node):
        pass


class Ceiling(Local):
    """A file system in memory: the cost of FUSE's requests alone."""
    name, programs, install = 'ceiling', ['uname', BIN / 'fuseceiling'], 'make suite NAME=bench-peers'
    mount = System.mount

    def client(self, node, path):
        return [self.programs[1], path]


class CeilingSync(Ceiling):
    """The ceiling with two copies: each fsync waits for the floor, and each lock is a request."""
    name = 'ceiling-sync'

    def start(self) -> None:
        self.servers = self.m.enter_context(commits.floor_servers(self.m))

    def client(self, node: str, path: str) -> list:
        return [self.programs[1], '-floor', ','.join(self.servers), path]


ALL = {s.name.lower(): s for s in (Honeyant, HoneyantSmall, HoneyantOther,
                                   MooseFS, MooseFSSync, GlusterFS, SeaweedFS, Local, Ceiling, CeilingSync)}
