ssh root@10.0.0.1 'mkdir /srv/colony/handbook && echo handbook >/srv/colony/handbook/index.html'
