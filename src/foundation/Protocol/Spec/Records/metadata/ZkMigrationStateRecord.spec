record 21 ZkMigrationStateRecord 0 flexible 0+
  ZkMigrationState int8 0+  # a leftover of the way out of ZooKeeper: 0 none, 1 before, 2 during, 3 after, 4 never was there
