api 37 CreatePartitions 0-3 flexible 2+

request
  Topics []CreatePartitionsTopic 0+                           # one entry a topic
    Name string 0+                                            # the topic
    Count int32 0+                                            # how many partitions the topic is to have in all
    Assignments []CreatePartitionsAssignment 0+ null 0+       # replicas of the new partitions chosen by hand, null where the brokers choose
      BrokerIds []int32 0+                                    # the brokers to hold the replicas, the preferred leader first
  TimeoutMs int32 0+                                          # how long the broker may take, in ms
  ValidateOnly bool 0+                                        # check the request, change nothing

response
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Results []CreatePartitionsTopicResult 0+                    # one entry a thing asked for
    Name string 0+                                            # the topic
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+ = null                     # the same in words, null where the code says it all
