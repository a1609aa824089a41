mkdir wiki
echo '<?php echo "wiki";' >wiki/index.php
echo '<?php echo "clean";' >wiki/clean.php
honeyant deploy ./wiki --site wiki.example.org --php

mkdir tickets
echo '<?php echo "tickets";' >tickets/index.php
echo '<?php while (true) sleep(60);' >tickets/queue.php
