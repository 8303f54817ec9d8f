record 27 RegisterControllerRecord 0 flexible 0+
  ControllerId int32 0+                                       # the controller
  IncarnationId uuid 0+                                       # a random id of this start of the process, by which a repeated registration is known
  ZkMigrationReady bool 0+                                    # a leftover of the way out of ZooKeeper: always false
  EndPoints []ControllerEndpoint 0+                           # the listeners
    Name string 0+                                            # the listener
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
    SecurityProtocol int16 0+                                 # 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL
  Features []ControllerFeature 0+                             # the features that the node has code for
    Name string 0+                                            # the feature
    MinSupportedVersion int16 0+                              # the lowest level it has code for, inclusive
    MaxSupportedVersion int16 0+                              # the highest level it has code for, inclusive
