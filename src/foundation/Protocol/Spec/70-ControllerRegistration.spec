api 70 ControllerRegistration 0-0 flexible 0+

request
  ControllerId int32 0+                                       # the controller
  IncarnationId uuid 0+                                       # a random id of this start of the process, by which a repeated registration is known
  ZkMigrationReady bool 0+                                    # a leftover of the way out of ZooKeeper: always false
  Listeners []Listener 0+                                     # one entry a listener
    Name string 0+                                            # the listener
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
    SecurityProtocol int16 0+                                 # 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL
  Features []Feature 0+                                       # the features that the node has code for
    Name string 0+                                            # the feature
    MinSupportedVersion int16 0+                              # the lowest level it has code for, inclusive
    MaxSupportedVersion int16 0+                              # the highest level it has code for, inclusive

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+                              # the same in words, null where the code says it all
