api 60 DescribeCluster 0-2 flexible 0+

request
  IncludeClusterAuthorizedOperations bool 0+                  # whether to say what the client may do with the cluster
  EndpointType int8 1+ = 1                                    # 1 brokers, 2 controllers
  IncludeFencedBrokers bool 2+                                # whether brokers that are fenced are wanted too

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
  EndpointType int8 1+ = 1                                    # 1 brokers, 2 controllers
  ClusterId string 0+                                         # the cluster's id
  ControllerId int32 0+ = -1                                  # a broker that takes controller requests
  Brokers []DescribeClusterBroker 0+                          # the brokers, or controllers, as the request asked
    BrokerId int32 0+                                         # the broker
    Host string 0+                                            # the host name or address
    Port int32 0+                                             # the port
    Rack string 0+ null 0+ = null                             # its rack, null where it has none
    IsFenced bool 2+                                          # whether the broker is fenced, so that it leads nothing
  ClusterAuthorizedOperations int32 0+ = -2147483648  # what the client may do with the cluster, in bits by AclOperation's numbers; the smallest int32 where not asked
