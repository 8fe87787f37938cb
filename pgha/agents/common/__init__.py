"""What several agents share. A change here restarts each of them."""
