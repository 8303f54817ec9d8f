api 62 BrokerRegistration 0-4 flexible 0+

request
  BrokerId int32 0+                                           # the broker
  ClusterId string 0+                                         # the cluster that the broker wants to belong to
  IncarnationId uuid 0+                                       # a random id of this start of the process, by which a repeated registration is known
  Listeners []Listener 0+                                     # one entry a listener
    Name string 0+                                            # the listener
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
    SecurityProtocol int16 0+                                 # 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL
  Features []Feature 0+                                       # the features that the node has code for
    Name string 0+                                            # the feature
    MinSupportedVersion int16 0+                              # the lowest level it has code for, inclusive
    MaxSupportedVersion int16 0+                              # the highest level it has code for, inclusive
  Rack string 0+ null 0+                                      # its rack, null where it has none
  IsMigratingZkBroker bool 1+ = false                         # a leftover of the way out of ZooKeeper: always false
  LogDirs []uuid 2+ ignorable                                 # the ids of the log directories that are online
  PreviousBrokerEpoch int64 3+ = -1 ignorable                 # the epoch of the incarnation before, if it shut down cleanly; else -1

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  BrokerEpoch int64 0+ = -1  # the epoch given to this incarnation: the metadata offset of its registration; -1 on an error
