mkdir hello
echo '<h1>Hello</h1>' >hello/index.html
echo 'h1 { color: teal }' >hello/style.css

mkdir kiosk
echo '<?php echo "kiosk";' >kiosk/index.php
honeyant deploy ./kiosk --site kiosk.example.org --php
printf 'MAIL_FROM=kiosk@example.org\nSTRIPE_KEY=none\n' >production.env
