mkdir scans
seq 100000 >scans/one
seq 200000 >scans/two
