"""The databases of the lab's table of commits. Each function returns its commits a second."""
import glob
import os
import re
import shutil
import sqlite3
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager

from machines import BIN, IP, STORAGE, Failed, Machines, sh


def sqlite(mount: str, seconds: float, journal: str) -> float:
    """Inserts one row a transaction, in a directory that no other machine has used."""
    with closing(sqlite3.connect(f'{tempfile.mkdtemp(dir=mount)}/{journal}.db', isolation_level=None)) as db:
        try:
            db.executescript(f'pragma journal_mode={journal}; pragma synchronous=full; create table t(id integer primary key, text)')
            began, done = time.monotonic(), 0
            while time.monotonic() - began < seconds:
                db.execute('insert into t(text) values (hex(randomblob(50)))')
                done += 1
            rate = done / (time.monotonic() - began)
            if db.execute('select count(*) from t').fetchone() != (done,):
                raise Failed('rows are missing')
        except sqlite3.Error as error:
            raise Failed(error) from None
    return rate


@contextmanager
def postgres(mount: str) -> Iterator[str]:
    """Runs a server on a new database of scale 4, and yields the command line of pgbench."""
    found = glob.glob('/usr/lib/postgresql/*/bin')
    if not found:
        raise Failed('PostgreSQL is missing: apt-get install postgresql')
    with tempfile.TemporaryDirectory() as sockets:
        data = tempfile.mkdtemp(dir=mount)
        for path in data, sockets:
            shutil.chown(path, 'postgres')
        os.chmod(mount, 0o755)
        run = f'cd / && runuser -u postgres -- {found[0]}'
        sh(f'{run}/initdb --no-sync {data}', timeout=600)
        sh(f'{run}/pg_ctl start -D {data} -l {sockets}/log -o "-h \'\' -k {sockets}" >/dev/null')
        try:
            sh(f'{run}/pgbench -h {sockets} -i -s 4 postgres && sync', timeout=600)
            yield f'{run}/pgbench -h {sockets} -n postgres'
        finally:
            sh(f'{run}/pg_ctl stop -m immediate -D {data}')


def pgbench(mount: str, seconds: float) -> float:
    with postgres(mount) as bench:
        return float(re.search(r'tps = ([\d.]+)', sh(f'{bench} -c 4 -T {max(1, round(seconds))}'))[1])


@contextmanager
def floor_servers(m: Machines) -> Iterator[list[str]]:
    """Runs the servers of ./floor on two machines, and yields their addresses."""
    addresses = {node: f'{IP[node]}:7000' for node in STORAGE[:2]}
    servers = [m.daemon(node, BIN / 'labfloor', 'serve', 'floor', address) for node, address in addresses.items()]
    try:
        for node in addresses:
            m.await_port(node, 7000)
        yield list(addresses.values())
    finally:
        for server in servers:
            server.terminate()
            server.wait()


def floor(m: Machines, seconds: float) -> float:
    with floor_servers(m) as addresses:
        return float(m.run('n4', BIN / 'labfloor', f'{seconds}s', *addresses))
