ssh root@10.0.0.1 'mkdir /srv/colony/planner && echo planner >/srv/colony/planner/index.html'
