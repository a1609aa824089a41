honeyant service add /srv/colony/counter --user root -- sh -c 'mkdir -p /var/lib/counter; date >>/var/lib/counter/starts; exec sleep infinity'
for _ in $(seq 30); do
	honeyant service data /srv/colony/counter | grep -q /var/lib/counter && break
	sleep 1
done
