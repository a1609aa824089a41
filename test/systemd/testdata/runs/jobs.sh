mkdir wiki
echo '<?php echo "wiki";' >wiki/index.php
echo '<?php echo "clean";' >wiki/clean.php
honeyant deploy ./wiki --site wiki.example.org --php
