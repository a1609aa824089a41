"""Debian's WordPress, served by A and B from one tree: a group of distance.py.

MariaDB has a local disk and is reached without delay, so the rows differ by the file system alone.
"""
import itertools
import json
import secrets
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

from machines import Failed, Machines, sh

if TYPE_CHECKING:
    from distance import Site

SOURCE = '/usr/share/wordpress'
NEEDS = (['php', 'mariadbd', 'mariadb-install-db', 'curl', 'rsync'],
         'apt-get install wordpress wordpress-theme-twentytwentythree php-cli php-gd php-mysql mariadb-server-core curl rsync')
USUAL, TUNED = 8001, 8002  # ports
CONFIG = """<?php
const DB_NAME = 'blog', DB_USER = 'root', DB_PASSWORD = '', DB_HOST = 'localhost:%s', WP_ENVIRONMENT_TYPE = 'local', DISABLE_WP_CRON = true;
define('WP_HOME', "http://$_SERVER[HTTP_HOST]");
define('WP_SITEURL', WP_HOME);
$table_prefix = 'wp_';
$wp_filter['pre_http_request'][0][] = ['function' => fn() => new WP_Error('lab', 'no network'), 'accepted_args' => 0];
require_once ABSPATH . 'wp-settings.php';
"""
INSTALL = """
const WP_INSTALLING = true;
[, $tree, $password, $photo] = $argv;
$_SERVER['HTTP_HOST'] = 'localhost';
function wp_new_blog_notification() {}
require "$tree/wp-load.php";
require "$tree/wp-admin/includes/upgrade.php";
wp_install('Lab', 'lab', 'lab@example.org', false, '', $password);
echo WP_Application_Passwords::create_new_application_password(1, ['name' => 'lab'])[0];
imagejpeg(imagescale(imagecreatefrompng(get_template_directory() . '/screenshot.png'), 1100), $photo);
"""


def install(m: Machines, home: Path) -> None:
    """Puts the site into the tree. home gets the database, a photo and the password for uploads."""
    tree, socket = Path(m.mount_point('n1'), 'blog'), home / 'socket'
    database = ['--no-defaults', '--user=root', f'--datadir={home}/data', '--innodb-flush-log-at-trx-commit=0']
    home.mkdir()
    # No row asks for the browser's scripts and pictures.
    wanted = (f'--include={pattern}' for pattern in ('*/', 'themes/**', '*.php', '*.json', '*.min.css'))
    sh(['rsync', '-rLtm', '--inplace', *wanted, '--exclude=*', f'{SOURCE}/', tree], timeout=600)
    (tree / 'wp-config.php').write_text(CONFIG % socket)
    sh(['mariadb-install-db', *database])
    m.enter_context(m.serving('n4', 3306, 'mariadbd', *database, '--bind-address=127.0.0.1', f'--socket={socket}'))
    sh(['mariadb', '--no-defaults', '-S', socket, '-e', 'create database blog'])
    (home / 'password').write_text(sh(['php', '-r', INSTALL, tree, secrets.token_hex(), home / 'photo.jpg']).split()[-1])


def group(s: 'Site') -> Iterator[None]:
    def view(i: int, port: int) -> float:
        seconds = s.curl(nodes[i % 2], '-o', answer, f'http://127.0.0.1:{port}/?p=1')
        if 'Hello world!' not in answer.read_text():
            raise Failed('the page lacks its post')
        return seconds

    def upload(i: int) -> float:
        seconds = s.curl(nodes[i % 2], '-o', answer, '-u', 'lab:' + (home / 'password').read_text(),
                         '-F', f'file=@{photo};filename={secrets.token_hex(4)}.jpg', f'http://127.0.0.1:{TUNED}/?rest_route=/wp/v2/media')
        seconds += s.curl(nodes[1 - i % 2], '-o', answer, json.loads(answer.read_text())['source_url'])
        if answer.read_bytes() != photo.read_bytes():
            raise Failed('the other machine serves another photo')
        return seconds
    nodes, home = ('n4', 'n5'), Path(s.m.disk('n4'), 'wordpress')
    answer, photo = home / 'answer', home / 'photo.jpg'
    if not home.exists():  # the start is slow, so all round trips share it
        install(s.m, home)
        for (i, node), port in itertools.product(enumerate(nodes), (USUAL, TUNED)):
            s.m.enter_context(s.m.serving(node, port, 'php', '-d', f'opcache.validate_timestamps={int(port == USUAL)}',
                                          '-S', f'127.0.0.1:{port}', '-t', f'{s.m.mount_point(node)}/blog'))
            view(i, port)
        upload(0), upload(1)
    yield
    # OPcache looks at the times of its files again when more than 2 s have passed.
    s.each('WordPress: a page, 3 s after the last', 4, lambda i: view(i, USUAL), pause=3, least=1, longer=3)
    s.each('WordPress: a page, with `opcache.validate_timestamps=0`', 20, lambda i: view(i, TUNED), least=1)
    s.each('WordPress: upload a photo, and get it from the other machine', 8, upload, least=1, longer=2)
