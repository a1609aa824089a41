ssh root@10.0.0.1 'mkdir /srv/colony/letters && echo honey >/srv/colony/letters/list.txt'
