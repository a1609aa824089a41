"""Debian's WordPress, served by A and B from one tree: a group of distance.py.

MariaDB has a local disk and is reached without delay, so the rows differ by the file system alone.
"""
import json
import secrets
from collections.abc import Iterator
from contextlib import ExitStack
from typing import TYPE_CHECKING

from machines import Failed, sh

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


def group(s: 'Site') -> Iterator[None]:
    def view(i: int, port: int) -> float:
        seconds = s.curl(nodes[i % 2], '-o', answer, f'http://127.0.0.1:{port}/?p=1')
        if 'Hello world!' not in answer.read_text():
            raise Failed('the page lacks its post')
        return seconds

    def upload(i: int) -> float:
        seconds = s.curl(nodes[i % 2], '-o', answer, '-u', f'lab:{password}', '-F', f'file=@{photo};filename={secrets.token_hex(4)}.jpg',
                         f'http://127.0.0.1:{TUNED}/?rest_route=/wp/v2/media')
        seconds += s.curl(nodes[1 - i % 2], '-o', answer, json.loads(answer.read_text())['source_url'])
        if answer.read_bytes() != photo.read_bytes():
            raise Failed('the other machine serves another photo')
        return seconds
    nodes, answer, photo, socket = ('n4', 'n5'), s.local / 'answer', s.local / 'photo.jpg', s.local / 'socket'
    tree, database = s.origin.with_name('blog'), ['--no-defaults', '--user=root', f'--datadir={s.m.disk("n4")}/mariadb', '--innodb-flush-log-at-trx-commit=0']
    if not tree.exists():  # all round trips share it, since the copy is slow
        # Without the browser's scripts, styles and pictures, which no row asks for.
        sh(['rsync', '-rL', '--inplace', '--include=*/', '--include=themes/*/**', '--include=*.php', '--include=*.json', '--include=*.min.css', '--exclude=*',
            '--prune-empty-dirs', f'{SOURCE}/', tree], timeout=600)
        sh(['mariadb-install-db', *database])
    with ExitStack() as servers:
        servers.enter_context(s.m.serving('n4', 3306, 'mariadbd', *database, '--bind-address=127.0.0.1', f'--socket={socket}'))
        sh(['mariadb', '--no-defaults', '-S', socket, '-e', 'create or replace database blog'])
        (tree / 'wp-config.php').write_text(CONFIG % socket)
        password = sh(['php', '-r', INSTALL, tree, secrets.token_hex(), photo]).split()[-1]
        for i, node in enumerate(nodes):
            for port in USUAL, TUNED:
                servers.enter_context(s.m.serving(node, port, 'php', '-d', f'opcache.validate_timestamps={int(port == USUAL)}', '-d', 'opcache.file_update_protection=0',
                                                  '-S', f'127.0.0.1:{port}', '-t', f'{s.m.mount_point(node)}/blog'))
                view(i, port)
        upload(0), upload(1)
        yield
        # OPcache looks at the times of its files if 2 s have passed, in whole seconds.
        s.each('WordPress: a page, 3 s after the last', 2, lambda i: view(i, USUAL), pause=3, least=2)
        s.each('WordPress: a page, with `opcache.validate_timestamps=0`', 20, lambda i: view(i, TUNED), least=2)
        s.each('WordPress: with that, upload a photo and get it from the other machine', 8, upload, least=2)
