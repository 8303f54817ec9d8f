record 19 StreamsGroupMemberMetadataValue 0 flexible 0+
  struct Endpoint 0+                                          # an address that other instances may query
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
  struct KeyValue 0+                                          # a key and its value
    Key string 0+                                             # the key
    Value string 0+                                           # the value
  InstanceId string 0+ null 0+                                # the name of a static member, null for a dynamic one
  RackId string 0+ null 0+                                    # where the member is, null where unknown
  ClientId string 0+                                          # the client id that the member's requests carry
  ClientHost string 0+                                        # the address that the member's requests come from
  RebalanceTimeoutMs int32 0+ = -1                            # how long a member may take to rejoin, in ms
  TopologyEpoch int32 0+                                      # the epoch of the topology that the member runs
  ProcessId string 0+                                         # the process that the member runs in
  UserEndpoint Endpoint 0+ null 0+ = null                     # where the member's state can be queried, null for nowhere
  ClientTags []KeyValue 0+                                    # labels by which standby tasks are spread
