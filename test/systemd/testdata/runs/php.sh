mkdir forum
echo '<?php echo "forum";' >forum/index.php
