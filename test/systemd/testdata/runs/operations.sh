mkdir menu
echo soup >menu/index.html
honeyant deploy ./menu --site menu.example.org
echo salad >menu/index.html
honeyant deploy ./menu

ssh root@10.0.0.1 'mkdir -p /srv/colony/home/anna /srv/colony/home/otto && cd /srv/colony/home &&
  seq 1000000 >anna/thesis && seq 100000 >otto/notes && sync anna/thesis otto/notes'
