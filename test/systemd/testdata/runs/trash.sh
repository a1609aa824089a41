ssh root@10.0.0.1 'mkdir -p /srv/colony/holiday/2026 && cd /srv/colony/holiday/2026 && echo beach >a.jpg && echo hills >b.jpg && sync a.jpg b.jpg'

ssh root@10.0.0.1 'mkdir /srv/colony/letters && echo honey >/srv/colony/letters/list.txt'
