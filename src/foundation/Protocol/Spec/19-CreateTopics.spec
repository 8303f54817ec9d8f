api 19 CreateTopics 2-7 flexible 5+

request
  Topics []CreatableTopic 0+                                  # one entry a topic
    Name string 0+                                            # the topic
    NumPartitions int32 0+                                    # how many partitions, -1 for the broker's default
    ReplicationFactor int16 0+                                # how many replicas of each partition, -1 for the broker's default
    Assignments []CreatableReplicaAssignment 0+               # replicas chosen by hand, empty where the brokers choose
      PartitionIndex int32 0+                                 # the partition, from 0
      BrokerIds []int32 0+                                    # the brokers to hold the replicas, the preferred leader first
    Configs []CreatableTopicConfig 0+                         # one entry a setting
      Name string 0+                                          # the setting
      Value string 0+ null 0+                                 # its value, null for the default
  TimeoutMs int32 0+ = 60000                                  # how long the broker may take, in ms
  ValidateOnly bool 1+ = false                                # check the request, change nothing

response
  ThrottleTimeMs int32 2+ ignorable                           # how long the client is to wait before its next request, in ms, because of a quota
  Topics []CreatableTopicResult 0+                            # one entry a topic
    Name string 0+                                            # the topic
    TopicId uuid 7+ ignorable                                 # the topic's id
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 1+ null 0+ ignorable                  # the same in words, null where the code says it all
    TopicConfigErrorCode error 5+ tag 0 5+ ignorable          # why the settings are missing, 0 where they are not
    NumPartitions int32 5+ = -1 ignorable                     # how many partitions the topic has, -1 where the client may not know
    ReplicationFactor int16 5+ = -1 ignorable                 # how many replicas each partition has, -1 where the client may not know
    Configs []CreatableTopicConfigs 5+ null 5+ ignorable      # the topic's settings, null where the client may not know
      Name string 5+                                          # the setting
      Value string 5+ null 5+                                 # its value, null where it has none
      ReadOnly bool 5+                                        # whether it can not be altered at run time
      ConfigSource int8 5+ = -1 ignorable                     # which layer set it
      IsSensitive bool 5+                                     # whether the value is a secret and not shown
