mkdir bakery
echo '<?php echo "open";' >bakery/index.php
honeyant deploy ./bakery --site bakery.example.org --php
echo '<?php echo opening_huors();' >bakery/index.php
