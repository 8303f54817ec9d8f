record 17 BrokerRegistrationChangeRecord 0-3 flexible 0+
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+                                        # the epoch of the broker's incarnation: the metadata offset of its registration
  Fenced int8 0+ tag 0 0+                                     # -1 fenced no more, 0 no change, 1 fenced
  InControlledShutdown int8 1+ tag 1 1+                       # 0 no change, 1 shutting down
  LogDirs []uuid 2+ tag 2 2+                                  # the ids of the log directories that are online; empty for no change
  CordonedLogDirs []uuid 3+ null 3+ tag 3 3+ = null           # the ids of the log directories that take no new partitions; null for no change
