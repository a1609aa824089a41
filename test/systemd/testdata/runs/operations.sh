mkdir menu
echo soup >menu/index.html
honeyant deploy ./menu --site menu.example.org
echo salad >menu/index.html
honeyant deploy ./menu
