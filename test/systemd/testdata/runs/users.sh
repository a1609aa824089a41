honeyant site add team.example.org --dav /srv/colony/team --user tina

honeyant site add office.example.org --dav /srv/colony/office --user olga
ssh root@10.0.0.1 'echo report >/srv/colony/office/report.pdf'
