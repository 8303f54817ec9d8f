api 3 Metadata 0-13 flexible 9+

request
  Topics []MetadataRequestTopic 0+ null 1+                    # the topics wanted; null, and in version 0 an empty list, is all of them
    TopicId uuid 10+ ignorable                                # the topic by id, all zero where it is named instead
    Name string 0+ null 10+                                   # the topic, null where it is asked for by id
  AllowAutoTopicCreation bool 4+ = true                       # whether topics that do not exist may be created, if the broker is set to
  IncludeClusterAuthorizedOperations bool 8-10                # whether to say what the client may do with the cluster
  IncludeTopicAuthorizedOperations bool 8+                    # whether to say what the client may do with each topic
  IncludeKeyPartitioning bool 9+ tag 10000 9+ ignorable       # Milena's own: whether to say how each topic's keys must be partitioned

response
  ThrottleTimeMs int32 3+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Brokers []MetadataResponseBroker 0+                         # the brokers that are alive
    NodeId int32 0+                                           # the broker
    Host string 0+                                            # the host name or address
    Port int32 0+                                             # the port
    Rack string 1+ null 1+ = null ignorable                   # its rack, null where it has none
  ClusterId string 2+ null 2+ = null ignorable                # the cluster's id, null where it has none
  ControllerId int32 1+ = -1 ignorable                        # a broker that takes controller requests
  Topics []MetadataResponseTopic 0+                           # one entry a topic
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    Name string 0+ null 12+                                   # the topic, null where its id was asked for and is unknown
    TopicId uuid 10+ ignorable                                # the topic by id, all zero where it is named instead
    IsInternal bool 1+ = false ignorable                      # whether the topic belongs to the brokers
    Partitions []MetadataResponsePartition 0+                 # one entry a partition
      ErrorCode error 0+                                      # what went wrong, 0 for nothing
      PartitionIndex int32 0+                                 # the partition, from 0
      LeaderId int32 0+                                       # the broker that leads
      LeaderEpoch int32 7+ = -1 ignorable                     # the leader epoch, -1 where unknown
      ReplicaNodes []int32 0+                                 # the brokers that hold the partition, the preferred leader first
      IsrNodes []int32 0+                                     # those of them that are in sync
      OfflineReplicas []int32 5+ ignorable                    # those on brokers that are away
    TopicAuthorizedOperations int32 8+ = -2147483648  # what the client may do with the topic, in bits by AclOperation's numbers; the smallest int32 where not asked
    KeyPartitioning int8 9+ tag 10000 9+ ignorable            # Milena's own: 1 for murmur2, 2 for CRC-32; 0 for any, or where not asked
  ClusterAuthorizedOperations int32 8-10 = -2147483648  # what the client may do with the cluster, in bits by AclOperation's numbers; the smallest int32 where not asked
  ErrorCode error 13+ ignorable                               # what went wrong, 0 for nothing
