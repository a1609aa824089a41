ssh root@10.0.0.1 'mkdir /srv/colony/gallery && echo gallery >/srv/colony/gallery/index.php'
