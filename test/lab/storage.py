#!/usr/bin/env python3
"""Measures linked buckets beside their peers, or compression and encryption, on one machine.

Run it as root, in namespaces that end with it:
    unshare --net --pid --fork --mount-proc test/lab/storage.py links|disks
It needs honeyant in PATH, and for links also versitygw, rclone and weed.
"""
import contextlib
import os
import random
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

from machines import Colony, driver

MIB = 1 << 20
ROUNDS = 3
LARGE, SMALL_FILES, DIRS, PER_DIR = 128 * MIB, 50, 5, 1000
DELAY = 0.02  # seconds, added to each request
S3_PORT, DELAYED_PORT = 7070, 7071
ENDPOINT = f"http://127.0.0.1:{DELAYED_PORT}"
cleanup = contextlib.ExitStack()
results = {}  # row: {system: [(seconds, processor seconds)]}


def run(command, text=None):
    subprocess.run(command.split(), input=text, text=True, check=True, timeout=120, capture_output=True)


def start(command):
    p = subprocess.Popen(command.split(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    cleanup.callback(p.wait)
    cleanup.callback(p.kill)
    return p.pid


def retry(f):
    for _ in range(1200):
        with contextlib.suppress(OSError, subprocess.CalledProcessError):
            return f()
        time.sleep(0.05)
    return f()


def await_mount(path):
    retry(lambda: run(f"mountpoint {path}"))
    cleanup.callback(run, f"umount -l {path}")


def processor(pids):
    ticks = sum(int(n) for pid in pids for n in open(f"/proc/{pid}/stat").read().split()[13:15])
    return ticks / os.sysconf("SC_CLK_TCK")


def measure(row, system, pids, f):
    began, used = time.monotonic(), processor(pids)
    f()
    results.setdefault(row, {}).setdefault(system, []).append((time.monotonic() - began, processor(pids) - used))
    print(f"{system}: {row}: {time.monotonic() - began:.2f} s", file=sys.stderr)


def write(path, data, sync=False):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as f:
        f.write(data)
        if sync:
            f.flush()
            os.fsync(f.fileno())


def read(path, want, size=MIB, count=None):
    """Verifies all blocks in order, or count random ones, without the file's cached pages."""
    offsets = range(0, len(want), size)
    with open(path, "rb") as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        for at in random.Random(1).sample(offsets, count) if count else offsets:
            assert os.pread(f.fileno(), size, at) == want[at:at + size], f"{path}: wrong bytes at {at}"


def delay_proxy():
    def forward(source, sink, delay):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(MIB):
                time.sleep(delay)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)

    listener = socket.create_server(("127.0.0.1", DELAYED_PORT))
    while True:
        client, server = listener.accept()[0], socket.create_connection(("127.0.0.1", S3_PORT))
        for way in (client, server, DELAY), (server, client, 0):
            threading.Thread(target=forward, args=way, daemon=True).start()


def honeyant(name, settings=""):
    colony = cleanup.enter_context(Colony(Machines=1, Program=shutil.which("honeyant")))
    pid = colony.join("n1", settings)
    os.symlink(colony.places["n1"]["Dir"], f"{name}.node")
    os.mkdir(name)
    retry(lambda: run(f"honeyant --dir {name}.node mount {name}"))
    cleanup.callback(run, f"honeyant --dir {os.path.abspath(name)}.node umount {os.path.abspath(name)}")
    await_mount(name)
    run(f"honeyant --dir {name}.node upgrade --finish")
    time.sleep(2)  # until the format level has risen
    return [pid]


def fill_bucket(data):
    files = {"large": data, "sparse": data} | {f"small/{i}": data[:16384] for i in range(SMALL_FILES)}
    files |= {f"d{d}/{i}": b"" for d in range(DIRS) for i in range(PER_DIR)}
    for name, content in files.items():
        write(f"s3/lab/{name}", content)
        os.setxattr(f"s3/lab/{name}", "user.etag", b'"%032x-1"' % random.getrandbits(128))


def links():
    data = os.urandom(LARGE)
    fill_bucket(data)
    start(f"versitygw --access lab --secret lab-secret --port 127.0.0.1:{S3_PORT} --quiet posix {os.getcwd()}/s3")
    threading.Thread(target=delay_proxy, daemon=True).start()
    pids = {"Honeyant": honeyant("Honeyant"), "rclone": [], "SeaweedFS": []}
    for name in "weed", "SeaweedFS":
        os.mkdir(name)
    pids["SeaweedFS"].append(start("weed server -dir=weed -ip=127.0.0.1 -filer -master.telemetry=false -master.volumeSizeLimitMB=512"))
    retry(lambda: socket.create_connection(("127.0.0.1", 18888)).close())
    pids["SeaweedFS"].append(start("weed mount -filer=127.0.0.1:8888 -dir=SeaweedFS -cacheDir=weed"))
    await_mount("SeaweedFS")
    shell = "weed shell -master=127.0.0.1:9333 -filer=127.0.0.1:8888"
    run(shell, f"remote.configure -name=s3 -type=s3 -s3.access_key=lab -s3.secret_key=lab-secret -s3.region=us-east-1 -s3.endpoint={ENDPOINT}\n")

    def attach(path):
        system, name = path.split("/")
        if system == "Honeyant":
            run(f"honeyant --dir Honeyant.node volume link s3://lab {path} --endpoint {ENDPOINT}")
        elif system == "SeaweedFS":
            run(shell, f"remote.mount -dir=/{name} -remote=s3/lab\n")
        else:
            os.makedirs(path)
            pids[system][:] = [start(f"rclone mount :s3:lab {path} --s3-provider Other --s3-env-auth --s3-endpoint {ENDPOINT} --read-only "
                                     f"--use-server-modtime --vfs-fast-fingerprint --vfs-cache-mode full --cache-dir {path}.cache")]
            await_mount(path)
        retry(lambda: os.stat(f"{path}/large"))

    def list_long(path):
        assert len([e.stat() for e in os.scandir(f"{path}/d1")]) == PER_DIR

    rows = {
        "attach the bucket": attach,
        "stat one file among 1,000": lambda p: os.stat(f"{p}/d0/500"),
        "list 1,000 files with attributes": list_long,
        "read 50 files of 16 KiB": lambda p: [read(e.path, data[:16384]) for e in os.scandir(f"{p}/small")],
        "read 128 MiB": lambda p: read(f"{p}/large", data),
        "read it again from the disk cache": lambda p: read(f"{p}/large", data),
        "20 random reads of 4 KiB in 128 MiB": lambda p: read(f"{p}/sparse", data, 4096, 20),
    }
    for n in range(ROUNDS):
        pids["rclone"].clear()
        for row, f in rows.items():
            for system in pids:
                if system == "SeaweedFS" and "read" in row:
                    continue  # version 4.18 hangs on the first read
                measure(row, system, pids[system], lambda: f(f"{system}/b{n}"))
    return pids


def disks():
    run("honeyant key create key")
    settings = {"plain": "compress = false", "compressed": "", "encrypted": f'compress = false\nkey_file = "{os.getcwd()}/key"'}
    pids = {name: honeyant(name, text) for name, text in settings.items()}
    line = '192.0.2.{} - - "GET /articles/{} HTTP/1.1" 200 {} "Mozilla/5.0 (X11; Linux x86_64)"\n'
    log = "".join(line.format(*map(random.randrange, (256, 5000, 90000))) for _ in range(20000)).encode()[:MIB]
    for kind, data in {"random bytes": os.urandom(LARGE), "a log": log * (LARGE // MIB)}.items():
        for n in range(2 * ROUNDS - 1):
            for system in random.sample(list(pids), len(pids)) if n else pids:
                path = f"{system}/{kind}{n}"
                measure(f"{kind}: write and fsync 128 MiB", system, pids[system], lambda: write(path, data, sync=True))
                for row, args in ("1,000 random reads of 4 KiB", (4096, 1000)), ("read 128 MiB", ()):
                    for segment in os.scandir(f"{system}.node/store"):
                        read(segment.path, b"")
                    measure(f"{kind}: {row}", system, pids[system], lambda: read(path, data, *args))
                measure(f"{kind}: the random reads, store in memory", system, pids[system], lambda: read(path, data, 4096, 1000))
    used = {name: sum(f.stat().st_blocks for f in os.scandir(f"{name}.node/store")) for name in pids}
    assert used["compressed"] < 0.7 * used["plain"], "nothing was compressed"
    return pids


def report(pids):
    print("| ms (processor ms) |", " | ".join(pids), "|\n" + "|---" * (len(pids) + 1) + "|")
    for row, of in results.items():
        cells = ("{:,.0f} ({:,.0f})".format(*(1000 * statistics.median(v) for v in zip(*of[s]))) if s in of else "" for s in pids)
        print("|", row, "|", " | ".join(cells), "|")
    peaks = (sum(int(open(f"/proc/{p}/status").read().split("VmHWM:")[1].split()[0]) for p in ps) for ps in pids.values())
    print("| peak memory, MiB |", " | ".join(str(kib >> 10) for kib in peaks), "|")


if __name__ == "__main__":
    if os.getpid() != 1 or sys.argv[1:] not in (["links"], ["disks"]):
        sys.exit(__doc__)
    driver()  # while Go still finds its caches
    with tempfile.TemporaryDirectory() as home, cleanup:
        os.chdir(home)
        search = os.environ["PATH"]
        os.environ.clear()
        os.environ.update(PATH=search, HOME=home, TMPDIR=home, AWS_ACCESS_KEY_ID="lab", AWS_SECRET_ACCESS_KEY="lab-secret", AWS_EC2_METADATA_DISABLED="true")
        run("ip link set lo up")
        report({"links": links, "disks": disks}[sys.argv[1]]())
