honeyant site add team.example.org --dav /srv/colony/team --user tina
