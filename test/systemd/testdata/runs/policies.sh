ssh root@10.0.0.1 mkdir /srv/colony/deeds
