record 0 RegisterBrokerRecord 0-4 flexible 0+
  BrokerId int32 0+                                           # the broker
  IsMigratingZkBroker bool 2+ = false                         # a leftover of the way out of ZooKeeper: always false
  IncarnationId uuid 0+                                       # a random id of this start of the process, by which a repeated registration is known
  BrokerEpoch int64 0+                                        # the epoch of this incarnation: the metadata offset of this record
  EndPoints []BrokerEndpoint 0+                               # the listeners
    Name string 0+                                            # the listener
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
    SecurityProtocol int16 0+                                 # 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL
  Features []BrokerFeature 0+                                 # the features that the node has code for
    Name string 0+                                            # the feature
    MinSupportedVersion int16 0+                              # the lowest level it has code for, inclusive
    MaxSupportedVersion int16 0+                              # the highest level it has code for, inclusive
  Rack string 0+ null 0+                                      # its rack, null where it has none
  Fenced bool 0+ = true                                       # whether the broker is fenced, so that it leads nothing
  InControlledShutdown bool 1+ = false                        # whether the broker is shutting down
  LogDirs []uuid 3+ tag 0 3+                                  # the ids of the log directories that are online
  CordonedLogDirs []uuid 4+ null 4+ tag 1 4+ = null           # the ids of the log directories that take no new partitions; null where it is not said
