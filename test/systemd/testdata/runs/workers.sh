mkdir tickets
echo '<?php echo "tickets";' >tickets/index.php
echo '<?php while (true) sleep(60);' >tickets/queue.php
