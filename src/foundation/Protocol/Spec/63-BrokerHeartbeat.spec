api 63 BrokerHeartbeat 0-2 flexible 0+

request
  BrokerId int32 0+                                           # the broker
  BrokerEpoch int64 0+ = -1                                   # the epoch of the broker's incarnation: the metadata offset of its registration
  CurrentMetadataOffset int64 0+                              # the last metadata offset the broker has applied
  WantFence bool 0+                                           # whether the broker wants to be fenced
  WantShutDown bool 0+                                        # whether the broker wants to shut down
  OfflineLogDirs []uuid 1+ tag 0 1+                           # the ids of the log directories that failed
  CordonedLogDirs []uuid 2+ null 2+ tag 1 2+ = null           # the ids of the log directories that take no new partitions; null where it is not said

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  IsCaughtUp bool 0+ = false                                  # whether the broker has applied all the controller asked of it
  IsFenced bool 0+ = true                                     # whether the broker is fenced, so that it leads nothing
  ShouldShutDown bool 0+                                      # whether the broker may shut down now: it leads nothing
